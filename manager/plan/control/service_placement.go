package control

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// checkPlacement refuses to start a service empty because it is kept off the node of its data. A replica that is
// bound to a volume waits for it instead. A global service has other data on each node.
func (c DataCheck) checkPlacement() error {
	next := &c.Next.Service
	if next.Spec.Mode.Global != nil || converge.IsJob(&next.Spec) {
		return nil
	}
	excluded := binding.Excluded(c.View, &next.Spec)
	for _, m := range binding.DataMounts(c.View, &next.Spec) {
		isCache := m.OnNodeLoss == volumespec.Empty && c.View.VolumeClaim(m.Source) == nil
		if isCache {
			continue
		}
		i := slices.IndexFunc(excluded, func(p *state.PersistentVolume) bool { return p.Name == m.Source })
		if i >= 0 && !m.HasOptions && c.abandons(excluded[i]) {
			return apierr.Conflict(`would start on a new, empty volume %s, because its constraints exclude node %s, which has the data: `+
				`allow that node, or first run "%s"; to start empty, first run "docker volume create %[1]s" on the new node`,
				m.Source, binding.Hostname(c.View, excluded[i]), c.moveCommand(excluded[i]))
		}
	}
	return nil
}

// abandons reports whether the change passes over data that no other service uses. Services on
// different nodes may each have their own volume of one name.
func (c DataCheck) abandons(p *state.PersistentVolume) bool {
	if c.Old != nil && slices.Contains(binding.Excluded(c.Before, &c.Old.Spec), p) {
		return false
	}
	copies := slices.DeleteFunc(binding.Copies(c.View, p.Name), isWithoutData)
	isOther := func(s *state.Service) bool { return s.Spec.Name != c.Next.Spec.Name && !converge.IsJob(&s.Spec) }
	isInUse := func(o *state.PersistentVolume) bool { return slices.ContainsFunc(binding.Owners(c.View, o), isOther) }
	return len(copies) > 0 && !slices.ContainsFunc(copies, isInUse)
}

func (c DataCheck) moveCommand(p *state.PersistentVolume) string {
	target := "NODE"
	if n := c.allowedNode(); n != nil {
		target = query.HostnameOf(c.View, n.ID)
	}
	return "shoal volume move " + query.VolumeRef(c.View, p) + " --to " + target
}

// allowedNode returns a node on which the changed service can run, or nil.
func (c DataCheck) allowedNode() *state.Node {
	for n := range c.View.Nodes() {
		if !binding.Away(n) && binding.Admits(&c.Next.Service, n) {
			return n
		}
	}
	return nil
}
