package gitsync

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/load/kube"
	"shoal/cli/load/problem"
)

func (p *poll) composeOptions() compose.Options {
	spec := p.source.Spec
	return compose.Options{Files: spec.Files, Stack: spec.Stack, Env: os.Environ(), EnvFiles: spec.EnvFiles, Profiles: spec.Profiles}
}

// chooseFiles names the files of a source that has no -c. An override file is usually a developer's.
func (p *poll) chooseFiles() error {
	if len(p.source.Files) > 0 || p.source.Chart != "" {
		return nil
	}
	names, byVariable, err := compose.Names(p.composeOptions())
	if err != nil {
		return err
	}
	for i := range names {
		names[i] = p.relative(names[i])
	}
	switch others := strings.Join(names[1:], ", "); {
	case byVariable:
		return fmt.Errorf("COMPOSE_FILE names %s, but a source does not use it: name the files to deploy with -c", strings.Join(names, ", "))
	case others == "":
	case p.source.Strict:
		p.source.Files = names[:1]
		p.ignoresOverride = true
		p.warnings = append(p.warnings, fmt.Sprintf("%s is not read: to deploy it, name both files with -c", others))
	default: // it has deployed all of them so far
		return fmt.Errorf(`the source has never chosen between %s and %s: to keep deploying both, run "shoal git update -c %s %s"`,
			names[0], others, strings.Join(names, " -c "), p.Stack)
	}
	return nil
}

// readStack adds compose files or manifests to the digest.
func (p *poll) readStack(ctx context.Context, d *digester) error {
	in, err := kube.Read(p.source.Files, nil)
	if err != nil {
		return err
	}
	for _, f := range in.Manifests {
		if err := d.add(f.Name, []byte(f.Text)); err != nil {
			return err
		}
	}
	if in.Manifests != nil {
		return nil
	}
	options := p.composeOptions()
	if d.key != nil {
		options.Decrypt = d.key.Decrypt
	}
	stored, err := p.api.StackInputs(ctx, p.Stack)
	if err != nil && !errdefs.IsNotImplemented(err) && !errdefs.IsNotFound(err) { // as before an upgrade is finalized
		return err
	}
	options.Stored = stored.Inputs
	options.HasCloneJobs = err == nil
	options.IsSource = true
	p.followsFiles = stored.Inputs != nil && !p.source.Adopts()
	project, err := compose.Load(ctx, options)
	if err != nil && p.source.New {
		return fmt.Errorf("%w\nif the files work on your machine, deploy them from there once, or commit what is missing", err)
	}
	if err != nil {
		return err
	}
	p.compare = func(ctx context.Context) error {
		return p.reviewProject(ctx, project, dropsFile(stored.Inputs, project.Record))
	}
	return d.addProject(project)
}

// dropsFile reports whether the stack was deployed from several compose files, of which next lacks one. stored may be nil.
func dropsFile(stored, next *stackspec.Inputs) bool {
	if stored == nil || len(stored.ComposeFiles) < 2 {
		return false
	}
	return slices.ContainsFunc(stored.ComposeFiles, func(name string) bool { return !slices.Contains(next.ComposeFiles, name) })
}

func (p *poll) reviewProject(ctx context.Context, project *compose.Project, hasFewerFiles bool) error {
	running, err := p.api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", stackspec.Label+"="+p.Stack))})
	if err != nil {
		return err
	}
	r := review{
		spec: p.source.Spec, project: project, running: running, dir: p.checkoutDir(),
		isFirst: p.source.Adopts() || hasFewerFiles, hasAgeKey: p.source.HasAgeKey, ignoresOverride: p.ignoresOverride || hasFewerFiles,
	}
	hasUnset := slices.ContainsFunc(project.Gaps.Variables, func(v problem.VariableGap) bool { return !v.IsSet })
	if r.isFirst && hasUnset && len(running) > 0 {
		for _, m := range project.ShippedMounts() { // as the deploy does, so that they need no grant
			m.Source = stackspec.ShippedSource
		}
		r.plan, err = p.api.DeployStack(ctx, p.Stack, stackspec.Deploy{Spec: project.Spec, Unchanged: project.Unchanged, Prune: p.source.Prune, Plan: true})
	}
	return cmp.Or(r.check(), project.LocateError(err))
}
