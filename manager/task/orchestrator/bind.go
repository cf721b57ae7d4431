package orchestrator

import (
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// usedBinds returns the host paths in which earlier tasks of a slot have had untracked data. An empty
// directory on another node would silently replace that.
func (p *planner) usedBinds(s *slot, revision uint64) (sources []string) {
	r := p.view.Revision(p.svc.ID, revision)
	if r == nil || r.Spec.TaskTemplate.ContainerSpec == nil || p.svc.Spec.Mode.Replicated == nil {
		return nil
	}
	for _, m := range r.Spec.TaskTemplate.ContainerSpec.Mounts {
		if m.Type != mount.TypeBind {
			continue
		}
		dir := binding.TrackedDirectory(p.view, &r.Spec, path.Clean(m.Source))
		if readsPartOfVolume := m.ReadOnly && dir != "" && dir != path.Clean(m.Source); readsPartOfVolume {
			continue // no report of a reader corrects what was noted before the directory was tracked
		}
		created := r.Run != nil && slices.Contains(r.Run.Binds, runspec.Bind{Target: path.Clean(m.Target)})
		hasUsed := func(t *state.Task) bool {
			isKnown := created || slices.Contains(t.UsedBinds, m.Source) || slices.Contains(t.UsedBinds, path.Clean(m.Source))
			return isKnown && p.hasUsed(t, m.Source)
		}
		if slices.ContainsFunc(s.tasks, hasUsed) || slices.ContainsFunc(s.others, hasUsed) {
			sources = append(sources, m.Source)
		}
	}
	return sources
}

// hasUsed reports whether t, or a task that it replaced, has had data in a bind mount that does not tie it to a node.
// Until nodes report their data, every directory that a task has started with counts.
func (p *planner) hasUsed(t *state.Task, source string) bool {
	if name := binding.DirectoryName(path.Clean(source)); binding.HasVolume(p.view, name) {
		return binding.IsOnEveryNode(p.view, name)
	}
	if slices.Contains(t.UsedBinds, source) || slices.Contains(t.UsedBinds, path.Clean(source)) {
		return true
	}
	if binding.TrackedDirectory(p.view, &p.svc.Spec, path.Clean(source)) != "" {
		return false
	}
	// A rebuild removes the nodes before their tasks are replaced.
	hasLeftInRebuild := p.view.Node(t.NodeID) == nil && p.view.HasLevel(binding.ImplicitLevel) && p.view.Cluster().Rebuilding
	if binding.ReportsStorage(p.view, t.NodeID) || hasLeftInRebuild {
		return false
	}
	if t.Status.ContainerID == "" || t.Status.State < taskstate.Starting || t.Status.State == taskstate.Rejected {
		return false
	}
	for _, m := range p.specOf(t.Revision).TaskTemplate.ContainerSpec.Mounts {
		if path.Clean(m.Source) == path.Clean(source) {
			return true
		}
	}
	return false
}
