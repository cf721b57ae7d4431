package app

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"

	"shoal/api/appspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/load/chart"
	"shoal/cli/load/chart/source"
	"shoal/cli/load/checkout"
	"shoal/cli/load/kube"
	"shoal/core/specdiff"
	"shoal/internal/apierr"
)

// revisionFlags say how a chart becomes the content of a release's next revision.
type revisionFlags struct {
	values     chart.ValueFlags
	source     source.Options
	images     stack.ImageFlags
	noHooks    bool
	skipSchema bool
	settings   settingFlags
	ageKey     *stack.AgeKey

	reuse, reset, resetThenReuse bool
}

func (r *revisionFlags) add(f *command.Flags) {
	addValueFlags(f, &r.values)
	addSourceFlags(f, &r.source)
	addDependencyUpdateFlag(f, &r.source)
	r.images.Add(f)
	r.ageKey = stack.AddAgeKeyFlag(f)
	r.settings.add(f)
	f.Toggle(&r.skipSchema, "skip-schema-validation", "Do not check the values against values.schema.json")
}

func (r *revisionFlags) addReuse(f *command.Flags) {
	f.Toggle(&r.reuse, "reuse-values", "Keep the release's values and its chart's defaults, and merge the given values into them")
	f.Toggle(&r.reset, "reset-values", "Use only the chart's defaults and the given values")
	f.Toggle(&r.resetThenReuse, "reset-then-reuse-values", "Use the new chart's defaults, then the release's values, then the given values")
}

// reuseMode applies Helm's precedence when several flags are given.
func (r *revisionFlags) reuseMode() chart.Reuse {
	switch {
	case r.reset:
		return chart.ResetValues
	case r.reuse:
		return chart.ReuseValues
	case r.resetThenReuse:
		return chart.ResetThenReuseValues
	default:
		return chart.ReuseDefault
	}
}

// deployFlags are those of install and upgrade.
type deployFlags struct {
	operationFlags
	revision revisionFlags
	flags    *command.Flags

	install, upgrade                 bool // what the command may do
	atomic, takeOwnership, hideNotes bool
}

func (d *deployFlags) add(f *command.Flags) {
	d.flags = f
	d.addChange(f)
	d.addHistoryMax(f)
	d.output.add(f)
	d.revision.add(f)
	addWaitForJobsFlag(f)
	addCreateNamespaceFlag(f)
	d.atomic = true
	f.Toggle(&d.atomic, "atomic", "Roll back if a hook fails or a service does not converge")
	f.Find("atomic").Def("true")
	f.Toggle(&d.atomic, "rollback-on-failure", "Alias for --atomic")
	f.Toggle(&d.takeOwnership, "take-ownership", "Adopt an existing stack of the same name")
	f.Toggle(&d.hideNotes, "hide-notes", "Do not print the chart's notes")
}

func installCommand(s *command.Shell) *command.Command {
	d, f := &deployFlags{install: true}, &command.Flags{}
	d.add(f)
	return &command.Command{
		Name: "install", Operands: "[OPTIONS] NAME CHART", Short: "Install a chart as a new release",
		Long: "CHART is a directory, an archive, a bundle, a URL, REPO/NAME or an oci:// reference. The release is a stack called NAME.\n" +
			"Waits until the hooks have run and the services have converged. A failed install is removed, except for its volumes." + operationExitCodes,
		Flags: f, Min: 2, Max: 2,
		Run: func(ctx context.Context, args []string) error { return d.run(ctx, s, args[0], args[1]) },
	}
}

func upgradeCommand(s *command.Shell) *command.Command {
	d, f := &deployFlags{upgrade: true}, &command.Flags{}
	d.add(f)
	d.revision.addReuse(f)
	addHelmFlag(f, "cleanup-on-fail", "the rollback of a failed upgrade removes what it added")
	f.Toggle(&d.install, "install,i", "Install the release if it does not exist")
	return &command.Command{
		Name: "upgrade", Operands: "[OPTIONS] NAME CHART", Short: "Upgrade a release to a new chart or new values",
		Long: "Keeps the release's values that are not given again; see --reset-values. Changes made by hand are overwritten.\n" +
			"A failed upgrade is rolled back. To return to the data from before it too, use 'shoal app rollback --with-data'." + operationExitCodes,
		Flags: f, Min: 2, Max: 2, Completes: "release",
		Run: func(ctx context.Context, args []string) error { return d.run(ctx, s, args[0], args[1]) },
	}
}

func (d *deployFlags) run(ctx context.Context, s *command.Shell, name, ref string) error {
	r, err := findRelease(ctx, s, name)
	if err != nil {
		return err
	}
	o, next, err := d.start(ctx, r, ref)
	if err != nil {
		return err
	}
	if d.options.Plan {
		return o.printDryRun(next.previous, next.request.Content)
	}
	return o.finish(ctx, d.hideNotes)
}

// start renders a chart, and has the managers plan or begin the operation.
func (d *deployFlags) start(ctx context.Context, r *release, ref string) (*operation, *nextRevision, error) {
	if err := d.check(r); err != nil {
		return nil, nil, err
	}
	d.revision.noHooks = d.options.NoHooks
	next, err := r.render(ctx, ref, &d.revision, d.upgrade, d.options.Plan)
	if err != nil {
		return nil, nil, err
	}
	request := next.request
	request.Options, request.Atomic, request.TakeOwnership = d.request(), d.atomic, d.takeOwnership
	request.Wait = d.waitFor(&request)
	r.warnOfDrift(ctx, next.mask)
	o := &operation{release: r, flags: &d.operationFlags, mask: next.mask}
	if err := o.start(ctx, func(ctx context.Context) (appspec.Result, error) {
		result, err := r.api.DeployRelease(ctx, r.Name, request)
		return result, next.locate(err)
	}); err != nil {
		return nil, nil, err
	}
	return o, next, nil
}

// waitFor returns when to wait for the services. Charts for Kubernetes expect Helm's default, with
// which post- hooks do not wait. As in Helm, an explicit --atomic implies --wait.
func (d *deployFlags) waitFor(request *appspec.Deploy) appspec.Wait {
	event := appspec.PostUpgrade
	if request.Install {
		event = appspec.PostInstall
	}
	hasHook := slices.ContainsFunc(request.Content.Hooks, func(h appspec.Hook) bool { return slices.Contains(h.Events, event) })
	switch {
	case d.atomic && d.flags.Changed("atomic", "rollback-on-failure"):
		return appspec.WaitBeforeHooks
	case d.wait == "" && hasHook && kube.IsManifest(request.Content.Manifest):
		return appspec.WaitAfterHooks
	}
	return request.Wait
}

// check refuses a command that does not fit the release, before the chart is downloaded.
func (d *deployFlags) check(r *release) error {
	_, deployed := r.Deployed()
	switch {
	case r.exists() && !r.Operation.Done():
		return apierr.Conflict("release %s has an operation in progress (%s); wait for it, or stop it with 'shoal app cancel %[1]s'", r.Name, r.Operation.Type)
	case deployed && !d.upgrade:
		return apierr.Conflict("release %s is already installed; use 'shoal app upgrade' to change it", r.Name)
	case !r.installed() && !d.install:
		return apierr.Conflict("release %s is not installed; use 'shoal app install' or add --install", r.Name)
	}
	return nil
}

// nextRevision is a chart that was rendered for a release.
type nextRevision struct {
	request  appspec.Deploy
	previous appspec.Content // empty unless the release is upgraded
	mask     specdiff.Masker
	locate   func(error) error
}

// render returns the request that deploys a chart. A preview changes nothing in the cluster.
func (r *release) render(ctx context.Context, ref string, flags *revisionFlags, upgrade, preview bool) (*nextRevision, error) {
	options, err := r.renderOptions(ctx, flags, upgrade)
	if err != nil {
		return nil, err
	}
	next := &nextRevision{request: appspec.Deploy{Install: !options.Upgrade, Revision: r.NextRevision}}
	if options.Previous != nil {
		next.previous = *options.Previous
	}
	if next.mask, err = r.masker(ctx); err != nil {
		return nil, err
	}
	flags.source.Out = r.shell.Err
	located, err := source.Locate(ctx, ref, flags.source)
	if err != nil {
		return nil, err
	}
	defer located.Close()
	loaded, err := chart.Load(located.Path)
	if err != nil {
		return nil, err
	}
	if !preview {
		commit, warnings := checkout.Commit(committedFiles(ref, flags.values.Files)...)
		next.request.Commit = commit
		r.shell.Warn(warnings)
	}
	rendered, err := chart.Render(ctx, loaded, options)
	if err != nil {
		return nil, next.mask.Error(err)
	}
	content := &next.request.Content
	*content, next.locate = rendered.Content, rendered.LocateError
	if next.mask, err = r.masker(ctx, *content); err != nil {
		return nil, err
	}
	masked := *r.shell
	masked.Err = maskedWriter{r.shell.Err, next.mask}
	differences, err := kube.Fit(ctx, r.api, &content.Spec, content.Hooks)
	if err != nil {
		return nil, err
	}
	r.warn(next.mask, append(rendered.Warnings, differences...))
	var bundled map[string]bool
	if preview {
		bundled = pinBundleImages(r.shell, located, content)
	} else if bundled, err = loadBundleImages(ctx, r.shell, located, content); err != nil {
		return nil, next.mask.Error(err)
	}
	return next, next.mask.Error(flags.images.Resolve(ctx, &masked, r.Name, content, next.previous.Hooks, bundled))
}

// committedFiles returns the file whose commit a revision records: that of a chart's directory, or else the first values.
func committedFiles(ref string, values []string) []string {
	definition := filepath.Join(ref, "Chart.yaml")
	if _, err := os.Stat(definition); err == nil {
		return []string{definition}
	}
	return values[:min(len(values), 1)]
}

func (r *release) renderOptions(ctx context.Context, flags *revisionFlags, upgrade bool) (o chart.RenderOptions, err error) {
	o = chart.RenderOptions{
		Release: r.Name, Revision: r.NextRevision, Values: flags.values, Stdin: r.shell.In,
		Reuse: flags.reuseMode(), SkipSchemaValidation: flags.skipSchema, NoHooks: flags.noHooks,
		Cluster: func() (*kube.Cluster, error) { return stack.ClusterValues(ctx, r.api) },
	}
	if o.Decrypt, err = flags.ageKey.Decrypter(r.shell); err != nil {
		return o, err
	}
	_, o.Upgrade = r.Deployed()
	undone := !o.Upgrade && r.Operation.RolledBack // its values may be why the install failed
	if upgrade && r.installed() && (!undone || o.Reuse != chart.ReuseDefault) {
		previous, err := r.content(ctx, r.current().Number)
		if err != nil {
			return o, err
		}
		o.Previous = &previous
	}
	flags.settings.apply(&o)
	o.Lookup, err = r.lookup(ctx)
	return o, err
}

// maskedWriter masks each write, which must be a whole message.
type maskedWriter struct {
	out  io.Writer
	mask specdiff.Masker
}

func (w maskedWriter) Write(p []byte) (int, error) {
	_, err := io.WriteString(w.out, w.mask.Text(string(p)))
	return len(p), err
}
