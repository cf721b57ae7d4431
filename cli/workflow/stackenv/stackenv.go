// Package stackenv turns a change of a stack's stored variables into a deploy, for `shoal env` and the dashboard.
// It loads the stored files with the new values, and keeps the running images.
package stackenv

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/prepare"
	"shoal/core/specdiff"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// Change sets and unsets variables of a stack.
type Change struct {
	// Service is optional. It is the one whose container the user means to change.
	Stack, Service string
	// Stored must have Inputs.
	Stored stackspec.StoredInputs
	// Values are the new ones by name. nil unsets a variable.
	Values map[string]*string
	// IsForClone means that Values are those of a clone of the stack. The files need not use them.
	IsForClone bool
}

// Deploy applies a change.
type Deploy struct {
	Request         stackspec.Deploy
	Notes, Warnings []string
	// Built has the names of the images that the files build.
	Built map[string]bool
	// Source is nil if another process has loaded the files.
	Source *compose.Project `json:"-"`
}

// Loader loads the stored files with a change. It knows nothing else of the cluster.
type Loader interface {
	Load(ctx context.Context, c Change) (Deploy, error)
}

// Prepare returns the deploy for a change, without sending it.
func Prepare(ctx context.Context, api *client.Client, loader Loader, c Change) (Deploy, error) {
	if err := errors.Join(c.checkValues(), c.checkReplayable()); err != nil {
		return Deploy{}, err
	}
	d, err := loader.Load(ctx, c)
	if err != nil {
		return Deploy{}, err
	}
	d.Request.Atomic = true
	d.Request.FromStoredFiles = true
	d.Request.BaseRevision = &c.Stored.Revision
	d.Request.Commit = c.Stored.Commit
	d.Request.Message = "change of " + strings.Join(c.names(), ", ")
	spec := &d.Request.Spec
	if _, err := prepare.ApplyRights(ctx, api, c.Stack, spec, false); err != nil {
		return Deploy{}, err
	}
	if err := prepare.KeepBuilt(ctx, api, d.Built, spec, false); err != nil {
		return Deploy{}, err
	}
	d.Warnings, err = prepare.Images{When: "changed", Built: d.Built, Running: c.Stored.Running}.Resolve(ctx, api, c.Stack, spec)
	return d, err
}

var variableName = lazyregexp.New(`^[a-zA-Z_][a-zA-Z0-9_.-]*$`)

// IsName reports whether a variable can have a name.
func IsName(name string) bool { return variableName.MatchString(name) }

func (c Change) names() []string { return slices.Sorted(maps.Keys(c.Values)) }

// mask hides the new values.
func (c Change) mask() specdiff.Masker {
	var lookup appspec.Lookup
	for _, value := range c.Values {
		if value != nil && *value != "" {
			lookup.Sensitive = append(lookup.Sensitive, *value)
		}
	}
	return specdiff.NewReleaseMasker(lookup)
}

// checkValues does not quote an invalid name, which may be a misplaced value.
func (c Change) checkValues() error {
	for name, value := range c.Values {
		if !IsName(name) {
			return apierr.Invalid("invalid variable name: use letters, digits and '_', and do not start with a digit")
		}
		isText := value == nil || !strings.ContainsRune(*value, 0) && utf8.ValidString(*value)
		if !isText {
			return apierr.Invalid("the value of %s has a NUL byte or is not UTF-8: encode it, or use a secret", name)
		}
	}
	return nil
}

func (c Change) checkReplayable() error {
	switch stored := c.Stored; {
	case len(stored.Running) == 0:
		return apierr.Invalid(`stack %s has been removed: deploy it with "shoal deploy %[1]s"`, c.Stack)
	case len(stored.Drifted) > 0:
		return apierr.Invalid(`%s was changed outside a deploy, which its stored files would undo: deploy the stack once with "shoal deploy %s"`,
			strings.Join(stored.Drifted, ", "), c.Stack)
	case stored.Inputs.NeedsCheckout || !filepath.IsAbs(stored.Inputs.Dir):
		return apierr.Invalid(`stack %s cannot be deployed from its stored files, as after "deploy --service" or a file from a pipe: `+
			`pass the variable to "shoal deploy %[1]s" in its checkout`, c.Stack)
	}
	return nil
}
