package stackenv

import (
	"context"
	"slices"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/load/problem"
	"shoal/cli/workflow/prepare"
	"shoal/internal/apierr"
)

// LocalLoader loads the files in this process, which must not be a daemon.
type LocalLoader struct {
	// Decrypt is optional. It returns the plaintext of an encrypted env file.
	Decrypt func([]byte) ([]byte, error)
}

// Load implements [Loader]. It drops the warnings of the files, which their deploy has shown.
func (l LocalLoader) Load(ctx context.Context, c Change) (Deploy, error) {
	p, err := l.load(ctx, c)
	if err != nil {
		return Deploy{}, apierr.Invalid("%s", c.mask().Text(err.Error()))
	}
	c.keepScale(p)
	// No path is OnNode: a replay brings no files, wherever it runs.
	d := Deploy{Request: stackspec.Deploy{Spec: p.Spec, ProjectPaths: p.DataPaths}, Built: prepare.BuiltNames(p, true), Source: p}
	prepare.AddInputs(&d.Request, p)
	if c.IsForClone {
		return d, nil
	}
	for _, name := range c.names() {
		if err := c.checkEffect(p, name); err != nil {
			return Deploy{}, err
		}
		if c.Values[name] != nil && !p.Uses(name) {
			d.Notes = append(d.Notes, "No file uses "+name+" yet; a later commit can")
		}
		if p.UsesInBuild(name) {
			d.Notes = append(d.Notes, "The next build takes "+name)
		}
	}
	return d, nil
}

// load passes a variable that selects an image as the shell would. It names a version, which a rollback
// or the next pipeline must be able to replace, so it is no override.
func (l LocalLoader) load(ctx context.Context, c Change) (*compose.Project, error) {
	with := func(isVersion func(name string) bool) (*compose.Project, error) {
		inputs := *c.Stored.Inputs
		var shell []string
		for name, value := range c.Values {
			if isVersion(name) {
				shell = append(shell, name+"="+*value)
				inputs.Variables = slices.DeleteFunc(slices.Clone(inputs.Variables), func(v stackspec.Variable) bool { return v.Name == name && v.IsOverride() })
			} else {
				inputs = compose.WithOverride(inputs, name, value)
			}
		}
		return compose.Load(ctx, compose.Options{Stack: c.Stack, Env: shell, Stored: &inputs, Replays: true, HasCloneJobs: true, Decrypt: l.Decrypt})
	}
	p, err := with(func(string) bool { return false })
	isVersion := func(name string) bool { return c.Values[name] != nil && p.SelectsImage(name) }
	if err != nil || !slices.ContainsFunc(c.names(), isVersion) {
		return p, err
	}
	return with(isVersion)
}

// keepScale gives the services the replica counts that they run with, unless the change is about those.
func (c Change) keepScale(p *compose.Project) {
	for _, running := range c.Stored.Running {
		i := slices.IndexFunc(p.Spec.Services, func(s stackspec.Service) bool { return s.Name == running.Name })
		isReplicated := i >= 0 && running.Mode.Replicated != nil && p.Spec.Services[i].Mode.Replicated != nil
		changesCount := func(v problem.VariableGap) bool {
			_, isChanged := c.Values[v.Name]
			isCount := v.Entry == "replicas" || v.Key == "scale"
			return isChanged && isCount && (v.Service == running.Name || v.Service == "")
		}
		if isReplicated && !slices.ContainsFunc(p.Gaps.Variables, changesCount) {
			p.Spec.Services[i].Mode = running.Mode
		}
	}
}
