package gitsync

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/cli/compose"
	"shoal/cli/internal/gap"
	"shoal/cli/kube"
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
	case byVariable && p.isStrict():
		return fmt.Errorf("COMPOSE_FILE names %s, but a source does not use it: name the files to deploy with -c", strings.Join(names, ", "))
	case others == "":
	case p.source.Strict:
		p.source.Files = names[:1]
		p.ignoresOverride = true
		p.warnings = append(p.warnings, fmt.Sprintf("%s is not read: to deploy it, name both files with -c", others))
	case p.source.New: // the cluster cannot store the choice yet
		return fmt.Errorf("the repository has %s besides %s: name the files to deploy with -c", others, names[0])
	default:
		p.warnings = append(p.warnings, fmt.Sprintf(`%s is deployed too: to read only the main file, run "shoal git update -c %s %s"`, others, names[0], p.Stack))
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
		options.Decrypt = d.decrypt
	}
	project, err := compose.Load(ctx, options)
	if err != nil && p.source.New {
		return fmt.Errorf("%w\nif the files work on your machine, commit what is missing, and encrypt secret files with age", err)
	}
	if err != nil {
		return err
	}
	p.compare = func(ctx context.Context) error { return p.reviewProject(ctx, project) }
	return d.addProject(project)
}

func (p *poll) reviewProject(ctx context.Context, project *compose.Project) error {
	running, err := p.api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", stackspec.Label+"="+p.Stack))})
	if err != nil {
		return err
	}
	r := review{
		spec: p.source.Spec, project: project, running: running, dir: p.checkoutDir(),
		isFirst: p.source.Adopts(), isStrict: p.isStrict(), hasAgeKey: p.source.HasAgeKey, ignoresOverride: p.ignoresOverride,
	}
	hasUnset := slices.ContainsFunc(project.Gaps.Variables, func(v gap.Variable) bool { return !v.IsSet })
	if r.isFirst && hasUnset && len(running) > 0 {
		for _, m := range project.ShippedMounts() { // as the deploy does, so that they need no grant
			m.Source = stackspec.ShippedSource
		}
		r.plan, err = p.api.DeployStack(ctx, p.Stack, stackspec.Deploy{Spec: project.Spec, Prune: p.source.Prune, Plan: true})
	}
	return cmp.Or(r.check(), project.LocateError(err))
}
