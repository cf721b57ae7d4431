package chart

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/template"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/engine"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart/assemble"
	"shoal/cli/load/kube"
	"shoal/dashboard/catalog"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/yamlalias"
)

// maxRenderedBytes limits the output of all templates.
const maxRenderedBytes = 8 << 20

// RenderOptions describe the revision to render.
type RenderOptions struct {
	Release  string
	Revision uint64 // the default is 1
	Upgrade  bool

	Values ValueFlags
	Stdin  io.Reader // read for the file name "-"

	// Previous is the revision being upgraded, or nil.
	Previous *appspec.Content
	Reuse    Reuse
	Lookup   appspec.Lookup

	SkipSchemaValidation bool

	// IgnoreKinds and Cluster apply to Kubernetes manifests; see [kube.Options].
	IgnoreKinds []string
	Cluster     func() (*kube.Cluster, error)
	// SkipCRDs accepts a chart that has a crds/ directory.
	SkipCRDs bool
	// Connect lists the stacks whose services the release can reach.
	Connect []string
	// NoHooks says that the operation runs no hooks.
	NoHooks bool
	// KubeVersion replaces the version in .Capabilities, and APIVersions are added to its list.
	KubeVersion string
	APIVersions []string
	// Decrypt, if set, returns the plaintext of the files of values that are named *.age.
	Decrypt func([]byte) ([]byte, error)
}

// Rendered is a rendered chart.
type Rendered struct {
	Content  appspec.Content
	Warnings []string
	// Locate and LocateError add templates and lines to what a manager reports.
	Locate      func(message string) string
	LocateError func(error) error

	templates, crds []assemble.Template
}

// Render renders a chart. Its errors and warnings contain no sensitive values.
func Render(ctx context.Context, c *Chart, o RenderOptions) (*Rendered, error) {
	if err := c.checkInstallable(); err != nil {
		return nil, err
	}
	r := &renderer{RenderOptions: o, source: c}
	if err := r.run(ctx); err != nil {
		return nil, err
	}
	return &r.out, nil
}

func (c *Chart) checkInstallable() error {
	if c.helm.Metadata.Type == libraryType {
		return fmt.Errorf("%s is a library chart, which cannot be installed: add it to the dependencies of another chart", c.helm.Name())
	}
	return nil
}

// renderer holds the state of one call to Render or Lint.
type renderer struct {
	RenderOptions
	source *Chart
	// missing, if set, receives the messages of "required" instead of failing.
	missing *[]string
	// inspect makes warnings of what only prevents an install on shoal.
	inspect      bool
	warnings     []string // those that do not depend on the last run of the templates
	names        []string // of the templates
	capabilities *common.Capabilities

	chart      *helmchart.Chart // a copy with only the enabled subcharts
	root       *assemble.Chart
	supplied   values
	sensitive  sensitive
	violations []catalog.Violation
	decrypted  sensitive // the values from encrypted files
	out        Rendered
}

func (r *renderer) run(ctx context.Context) (err error) {
	logged := captureWarnings(func() {
		if err = r.prepare(); err == nil {
			err = r.render(ctx)
		}
	})
	r.out.Warnings = slices.Concat(r.source.warnings, logged, r.warnings, r.out.Warnings, r.exposureWarnings())
	mask := r.mask()
	for i, warning := range r.out.Warnings {
		r.out.Warnings[i] = mask.Replace(warning)
	}
	if len(r.violations) > 0 && !r.SkipSchemaValidation {
		for i, found := range r.violations {
			r.violations[i].Problem = mask.Replace(found.Problem)
		}
		return &catalog.ValuesError{Message: mask.Replace(err.Error()), Violations: r.violations}
	}
	if err != nil {
		return errors.New(mask.Replace(err.Error()))
	}
	metadata := r.source.helm.Metadata
	r.out.Content.Chart = appspec.Chart{Name: metadata.Name, Version: metadata.Version, AppVersion: metadata.AppVersion, Digest: r.source.digest}
	r.out.Content.Sensitive = r.sensitive.sorted()
	r.applySettings()
	return nil
}

// applySettings connects the services and hooks to other stacks, and records the options that upgrades keep.
func (r *renderer) applySettings() {
	c := &r.out.Content
	for i := range c.Spec.Services {
		stackspec.Connect(&c.Spec.Services[i], r.Connect)
	}
	for i := range c.Hooks {
		stackspec.Connect(&c.Hooks[i].Service, r.Connect)
	}
	if len(r.Connect)+len(r.IgnoreKinds) > 0 || r.SkipCRDs {
		c.Settings = &appspec.Settings{Connect: r.Connect, IgnoreKinds: r.IgnoreKinds, SkipCRDs: r.SkipCRDs}
	}
}

var releaseNamePattern = lazyregexp.New(`^[a-zA-Z0-9]([-_]*[a-zA-Z0-9])*$`)

// prepare computes the values and selects the subcharts.
func (r *renderer) prepare() error {
	if !releaseNamePattern.MatchString(r.Release) {
		return apierr.Invalid("invalid release name %q: use letters, digits, '-' and '_', starting and ending with a letter or digit", r.Release)
	}
	given, err := r.Values.merge(r.Stdin, encryptedValues{r.Decrypt, &r.decrypted})
	r.sensitive = append(r.sensitive, r.decrypted...)
	if err != nil {
		return err
	}
	if r.chart, err = clone(r.source.helm); err != nil {
		return err
	}
	missing := checkDependencies(r.chart, nil)
	if r.supplied, err = reuseValues(r.chart, given, r.RenderOptions); err != nil {
		return err
	}
	if r.out.Content.Values, err = encodeValues(r.supplied); err != nil {
		return err
	}
	if err := chartutil.ProcessDependencies(r.chart, r.supplied); err != nil {
		return subchartValuesError(err)
	}
	if missing != nil && checkDependencies(r.chart, nil) != nil { // a disabled dependency is not needed
		return missing
	}
	if r.root, err = instances(r.chart, nil); err != nil {
		return err
	}
	if err := r.checkRequirements(); err != nil {
		return err
	}
	r.instrument(r.chart)
	addMarkers(r.chart)
	computed, err := util.CoalesceValues(r.chart, r.supplied)
	if err != nil {
		return subchartValuesError(err)
	}
	r.sensitive.addValues(computed.AsMap(), false)
	if err := r.checkSchemas(r.chart, computed.AsMap(), ""); err != nil && !r.SkipSchemaValidation {
		return err
	}
	r.out.Content.Computed, err = encodeValues(computed)
	return err
}

var typeMismatch = lazyregexp.New(`type mismatch on ([^:]+):`)

// subchartValuesError rewords an error of Helm that quotes the value.
func subchartValuesError(err error) error {
	if m := typeMismatch.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%[1]s: the values of a subchart must be a mapping: set %[1]s.KEY instead", m[1])
	}
	return err
}

// render runs the templates, and runs them again if their output shows that a lookup
// meant an object with another name.
func (r *renderer) render(ctx context.Context) error {
	l := &lookups{release: r.Release, stored: r.Lookup, charts: map[string]*assemble.Chart{}, current: r.root, manifests: map[string]map[string]map[string][]byte{}}
	for _, c := range r.root.All() {
		l.charts[c.Path] = c
	}
	for name, data := range r.Lookup.Secrets {
		r.sensitive.addSecret(name, data)
	}
	if r.Cluster != nil {
		r.Cluster = sync.OnceValues(r.Cluster)
	}
	if err := r.executeFirst(ctx, l); err != nil {
		return err
	}
	for {
		if r.chart.Metadata.Type == libraryType || r.missing != nil && len(*r.missing) > 0 {
			return nil
		}
		if r.rendersManifests() {
			r.warnOfLookups(l)
			return r.translate()
		}
		if r.inspect && r.rendersOnlyData() {
			return r.refuse(fmt.Errorf("chart %s renders no services and no workloads", r.root.Name))
		}
		result, err := assemble.Stack(ctx, r.Release, r.root)
		r.sensitive.addRendered(result)
		if l.names == nil && l.outdated(result.Names) {
			l.names = result.Names
			if err := r.execute(ctx, l); err != nil {
				return err
			}
			continue
		}
		r.out.Content.Spec, r.out.Content.Hooks, r.out.Warnings = result.Spec, result.Hooks, result.Warnings
		r.out.Locate, r.out.LocateError = result.Locate, result.LocateError
		return err
	}
}

func (r *renderer) execute(ctx context.Context, l *lookups) error {
	release := common.ReleaseOptions{
		Name: r.Release, Namespace: r.Release, Revision: int(max(r.Revision, 1)), //nolint:gosec // a count of operations
		IsInstall: !r.Upgrade, IsUpgrade: r.Upgrade,
	}
	top, err := util.ToRenderValuesWithSchemaValidation(r.chart, r.supplied, release, r.capabilities, true)
	if err != nil {
		return err
	}
	l.answered, l.storedSecrets = map[assemble.Ref]string{}, map[string]bool{}
	funcs := template.FuncMap{"lookup": l.lookup, enterFunc: l.enter, checkFunc: limitCheck(ctx)}
	if l.existing != nil {
		l.existing.addFuncs(funcs)
	}
	if r.missing != nil {
		funcs["required"] = r.noteRequired
	}
	output, err := engine.Engine{CustomTemplateFuncs: funcs}.RenderWithContext(ctx, r.chart, top)
	if err != nil {
		return err
	}
	return r.collect(output)
}

// collect assigns the output of each template to its chart.
func (r *renderer) collect(output map[string]string) error {
	r.out.templates = nil
	names, size := slices.Sorted(maps.Keys(output)), 0
	var aliases yamlalias.Budget
	for _, c := range r.root.All() {
		c.Templates = nil
		for _, name := range names {
			text := output[name]
			if !strings.HasPrefix(name, c.Path+"/templates/") || strings.TrimSpace(text) == "" {
				continue
			}
			if size += len(text); size > maxRenderedBytes {
				return fmt.Errorf("%s: the templates render more than %d MiB: put large files in an image", name, maxRenderedBytes>>20)
			}
			if strings.HasSuffix(name, notesFile) {
				continue
			}
			if err := aliases.Spend(text); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			c.Templates = append(c.Templates, assemble.Template{Name: name, Text: text})
		}
		r.out.templates = append(r.out.templates, c.Templates...)
	}
	r.out.Content.Notes = output[r.root.Path+"/templates/"+notesFile]
	r.out.Content.Manifest = manifest(r.out.templates)
	return nil
}

// manifest joins templates. It keeps their leading lines, so that the line numbers in
// messages count from the line after the "# Source:" header.
func manifest(templates []assemble.Template) string {
	var out strings.Builder
	for _, t := range templates {
		fmt.Fprintf(&out, "---\n# Source: %s\n%s%s", t.Name, t.Text, finalNewline([]byte(t.Text)))
	}
	return out.String()
}

// Show returns the manifest of the templates that match the patterns, which are
// relative to the chart, such as templates/*.yaml.
func (r *Rendered) Show(patterns []string) (string, error) {
	var selected []assemble.Template
	for _, pattern := range patterns {
		matched := false
		for _, t := range r.templates {
			_, name, _ := strings.Cut(t.Name, "/")
			if ok, _ := path.Match(path.Clean(filepath.ToSlash(pattern)), name); !ok {
				continue
			}
			if matched = true; !slices.Contains(selected, t) {
				selected = append(selected, t)
			}
		}
		if !matched {
			return "", fmt.Errorf("no template with output matches %q: use a path such as templates/web.yaml or charts/db/templates/*", pattern)
		}
	}
	return manifest(selected), nil
}
