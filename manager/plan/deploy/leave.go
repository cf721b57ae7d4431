package deploy

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// removeServices goes first: others may want their ports.
func (p *StackPlan) removeServices() error {
	for _, s := range slices.Collect(p.base.ServicesOfStack(p.stack)) {
		if p.defines(s) || !p.removes(s) {
			continue
		}
		p.act(state.KindService, s.Spec.Name, stackspec.Remove)
		leaving := *s
		leaving.Leaving = true
		change := state.Put(&leaving)
		if p.prune || s.Stopped || p.blocksSuccessor(s) || p.awaitsHandover(s) {
			change = state.Delete(state.KindService, s.ID)
		}
		if err := p.put(change); err != nil {
			return err
		}
	}
	return nil
}

// removes is for a service that the spec does not define. One that was created by other means is only pruned.
func (p *StackPlan) removes(s *state.Service) bool {
	hasLeftTheFiles := p.followsFiles && slices.Contains(p.formerServices(), s.Spec.Name)
	return p.prune || s.Leaving || hasLeftTheFiles
}

// formerServices includes those of a failed deploy that was left in place.
func (p *StackPlan) formerServices() []string {
	current := query.Deref(p.base.StackRevision(p.stack, query.Deref(p.base.Stack(p.stack)).Revision))
	return slices.Concat(query.Deref(Inputs(p.base, p.stack)).Services, query.Deref(current.Inputs).Services)
}

// blocksSuccessor reports whether a service of the spec needs something of s that only one service can have at a time.
func (p *StackPlan) blocksSuccessor(s *state.Service) bool {
	return slices.ContainsFunc(p.spec.Services, func(wanted stackspec.Service) bool {
		isNew := p.base.ServiceByName(wanted.Name) == nil
		sameImage, _ := p.compareProgram(s, &wanted)
		hasImageVolume := binding.UnwrittenVolume(p.base, &s.Spec) != "" || len(slices.Collect(p.base.AnonymousVolumesOfService(s.Spec.Name))) > 0
		mayTakeRole := s.OnHostNetwork() || p.base.CSIOf(s.ID, s.Revision) != nil || sameImage && hasImageVolume
		return isNew && mayTakeRole || p.needsAddressOf(s, wanted) || p.needsDataOf(s, wanted)
	})
}

func (p *StackPlan) needsAddressOf(s *state.Service, wanted stackspec.Service) bool {
	run := p.base.RunOf(s)
	ports := requestedPorts(&s.Spec, run)
	for port := range requestedPorts(&wanted.ServiceSpec, wanted.Run) {
		if ports[port] {
			return true
		}
	}
	isWanted := func(a runspec.Address) bool { return slices.Contains(staticAddrs(wanted), a.IP) }
	return control.ProxyPortOf(p.base, s) != 0 || slices.ContainsFunc(run.StaticAddresses(), isWanted)
}

// needsDataOf reports whether wanted begins to mount what s writes to, and does not share.
func (p *StackPlan) needsDataOf(s *state.Service, wanted stackspec.Service) bool {
	mountsOf := func(spec *swarm.ServiceSpec) []binding.Mount {
		return slices.Concat(binding.DataMounts(p.base, spec), binding.Directories(&spec.TaskTemplate))
	}
	has := func(spec *swarm.ServiceSpec, source string) bool {
		return slices.ContainsFunc(mountsOf(spec), func(m binding.Mount) bool { return m.Source == source })
	}
	running := p.base.ServiceByName(wanted.Name)
	return slices.ContainsFunc(mountsOf(&s.Spec), func(m binding.Mount) bool {
		isSharedAlready := m.Shareable || running != nil && has(&running.Spec, m.Source)
		return !m.ReadOnly && !isSharedAlready && has(&wanted.ServiceSpec, m.Source)
	})
}

// awaitsHandover reports whether s has yet to take over a route from a service that is leaving, which then keeps it.
func (p *StackPlan) awaitsHandover(s *state.Service) bool {
	for _, r := range s.ActiveRoutes {
		for other := range p.base.ServicesOfHost(r.Host) {
			if other.Leaving && other.ID != s.ID && slices.ContainsFunc(other.ActiveRoutes, r.Duplicates) {
				return true
			}
		}
	}
	return false
}

// checkUnknownServices refuses to guess whether the services of a stack without inputs have left its files.
func (p *StackPlan) checkUnknownServices(v *state.View) error {
	s := v.Stack(p.stack)
	current := query.Deref(v.StackRevision(p.stack, query.Deref(s).Revision))
	hasInputs := current.Inputs != nil || Inputs(v, p.stack) != nil
	isGoing := s != nil && s.Going()
	if !p.followsFiles || p.prune || hasInputs || isGoing {
		return nil
	}
	var names []string
	for service := range v.ServicesOfStack(p.stack) {
		if !p.defines(service) && service.OneOff == nil {
			names = append(names, service.Spec.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return apierr.Conflict("stack %s has services that the files do not define: %s; add --prune to remove them, or --prune=false to keep them",
		p.stack, strings.Join(query.Bounded(names), ", "))
}

// PlanConverged completes a deploy whose services have converged.
func PlanConverged(v *state.View, s *state.Stack) (changes []state.Change) {
	for service := range v.ServicesOfStack(s.Name) {
		if service.Leaving {
			changes = append(changes, state.Delete(state.KindService, service.ID))
		}
	}
	hasOwnInputs := query.Deref(v.StackRevision(s.Name, s.Revision)).Inputs != nil
	if hasOwnInputs && v.KeptInputs(s.Name) != nil {
		changes = append(changes, state.Delete(state.KindKeptInputs, s.Name))
	}
	return changes
}
