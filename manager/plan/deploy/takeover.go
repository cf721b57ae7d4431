package deploy

import (
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// takeOver compares a service like compare, but keeps the tasks of one that was deployed
// by Docker or an earlier release if the files only add what running tasks do not need.
// The additions take effect with the next change of its tasks, replicas or placement.
func (p *StackPlan) takeOver(n *next) error {
	if err := p.compare(n); err != nil || n.action != stackspec.Recreate || p.back != nil {
		return err
	}
	plain, had := *n.wanted, query.Deref(p.base.RunOf(n.old))
	if progress, _ := query.Judge(p.base, n.old, p.now); progress.Converged || progress.Running == progress.Desired {
		plain = p.keepBinds(plain, had.Binds)
		if progress.Converged && p.isEarlierJob(n.old) && plain.Run != nil {
			plain = asEarlierJob(plain)
		}
	}
	if stack := p.base.Stack(p.stack); plain.Run != nil && len(had.ExposedPorts) == 0 && (stack == nil || n.old.CreatedAt.Before(stack.CreatedAt)) {
		run := *plain.Run
		run.ExposedPorts = nil // Docker ignores expose
		plain.Run = validate.CanonicalRun(&run)
	}
	if plain.Run == n.wanted.Run {
		return nil
	}
	kept := next{wanted: &plain}
	if err := p.compare(&kept); err != nil {
		return err
	}
	if was, is := &n.old.Spec, &kept.to.Spec; kept.action != stackspec.Recreate && state.SameJSON(was.Mode, is.Mode) && state.CompareSpecs(was, is) == state.DiffersNot {
		*n = kept
	}
	return nil
}

// keepBinds returns s with the binds of its running tasks, which have their sources. Whether
// a directory is created depends on the client's files, so it can differ between deploys.
func (p *StackPlan) keepBinds(s stackspec.Service, had []runspec.Bind) stackspec.Service {
	archives := func(binds []runspec.Bind) []runspec.Bind {
		return slices.DeleteFunc(slices.Clone(binds), func(b runspec.Bind) bool { return b.Archive == "" })
	}
	switch run := query.Deref(s.Run); {
	case len(had) == 0 && !p.archiveChanged(&s):
		return stackspec.WithoutBinds(s, stackspec.AllBinds)
	case len(had) > 0 && slices.Equal(archives(had), archives(run.Binds)):
		run.Binds = had
		s.Run = &run
	}
	return s
}

// archiveChanged reports whether this deploy changes a file that is shipped for a service.
func (p *StackPlan) archiveChanged(s *stackspec.Service) bool {
	return slices.ContainsFunc(s.TaskTemplate.ContainerSpec.Secrets, func(ref *swarm.SecretReference) bool {
		old, now := p.base.SecretByName(ref.SecretName), p.view().SecretByName(ref.SecretName)
		return old != nil && old.Spec.Labels[stackspec.BindLabel] != "" && old.ID != now.ID
	})
}

// keepSpelling gives mounts the paths that they had if those mean the same: Docker keeps
// a trailing slash, and Compose removes it.
func keepSpelling(mounts, old []mount.Mount) []mount.Mount {
	mounts = slices.Clone(mounts)
	for i := range min(len(mounts), len(old)) {
		if m, was := &mounts[i], old[i]; path.Clean(m.Target) == path.Clean(was.Target) && path.Clean(m.Source) == path.Clean(was.Source) {
			m.Source, m.Target = was.Source, was.Target
		}
	}
	return mounts
}
