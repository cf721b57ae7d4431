package deploy

import (
	"fmt"
	"slices"

	"github.com/docker/go-units"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// undelete takes the volumes that a rollback needs out of the trash, and restores their protections.
func (p *StackPlan) undelete() error {
	if p.back == nil && !p.ranBefore {
		return nil
	}
	for i := range p.spec.Services {
		spec := p.spec.Services[i].ServiceSpec
		spec.Labels = map[string]string{stackspec.Label: p.stack}
		changes, err := control.PlanVolumeRollback(p.view(), &spec, p.ranBefore)
		p.faults.Add("service", spec.Name, err)
		if err := p.put(changes...); err != nil {
			return err
		}
		if claim := binding.LacksReplicas(p.view(), &spec); claim != "" && p.ranBefore {
			warning := fmt.Sprintf("some replicas of service %s start empty, because their volumes of claim %s no longer exist", spec.Name, claim)
			p.Out.Warnings = append(p.Out.Warnings, warning)
		}
	}
	return p.restoreProtections()
}

// emptyVolumes lists the volumes that are new in after, a preview of the deploy's result,
// and those that tasks will create later, such as the runs of a scheduled job.
func (p *StackPlan) emptyVolumes(after *state.View) (refs []string) {
	for volume := range after.PersistentVolumes("") {
		old := p.base.PersistentVolume(volume.ID)
		isNew := volume.Phase == volumespec.Pending && !volume.Location.External && (old == nil || old.Location.ID != volume.Location.ID)
		if isNew && !p.isOnlyOfOthers(after, volume) {
			refs = append(refs, query.VolumeRef(after, volume))
		}
	}
	for i := range p.spec.Services {
		for _, m := range binding.WithoutData(after, &p.spec.Services[i].ServiceSpec) {
			refs = append(refs, m.Source)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(refs)))
}

// isOnlyOfOthers reports whether only other stacks use a volume. A preview also places their pending tasks.
func (p *StackPlan) isOnlyOfOthers(v *state.View, volume *state.PersistentVolume) bool {
	users := binding.Services(v, volume)
	return len(users) > 0 && !slices.ContainsFunc(users, func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] == p.stack })
}

// claim creates or updates a claim.
func (p *StackPlan) claim(spec volumespec.Claim) (action string, err error) {
	old := p.view().VolumeClaim(spec.Name)
	if old == nil {
		return p.createClaim(spec)
	}
	if err := p.foreign(old.Spec.Labels); err != nil {
		return "", err
	}
	spec.Availability = old.Spec.Availability // set by operators, not by files
	if spec.Size != 0 && spec.Size < old.Spec.Size && !mayLowerSize(p.view(), old, spec.Size) {
		// It was resized, or grown by a deploy that failed. The earlier files must still apply.
		spec.Size = old.Spec.Size
		p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("volume %s cannot shrink and stays at %s", spec.Name, units.BytesSize(float64(spec.Size))))
	}
	merged := mergeProtections(old, spec, p.isRollback() || p.comparesOnly)
	changes, err := p.updateClaim(old, merged.spec)
	if err != nil && p.ranBefore { // such as a repository that was removed since
		p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("volume %s keeps its current settings: %v", spec.Name, err))
		return stackspec.Keep, nil
	}
	if err != nil {
		return stackspec.Keep, err
	}
	p.Out.Warnings = append(p.Out.Warnings, merged.warnings()...)
	p.noteProtections(old.Spec, merged.spec)
	if err := p.put(changes...); err != nil {
		return "", err
	}
	action = stackspec.Update
	if len(changes) == 0 {
		action = stackspec.Keep
	}
	return action, p.recordDeclared(merged.declared)
}

// mayLowerSize reports whether a claim has no volume yet, or has a size that a CSI driver has refused and that can be withdrawn.
func mayLowerSize(v *state.View, claim *state.VolumeClaim, size int64) bool {
	volumes := v.VolumesOfClaim(claim.Spec.Name)
	isRefused := func(p *state.PersistentVolume) bool {
		d := query.Deref(v.Disk(p.Location.ID))
		if d.Handle == "" {
			return d.Error != ""
		}
		return d.ResizeError != "" && d.ResizeBytes == p.Location.Size
	}
	if !slices.ContainsFunc(volumes, isRefused) {
		return len(volumes) == 0
	}
	lowered := claim.Spec
	lowered.Size = size
	_, err := control.PlanClaimUpdate(v, claim, lowered)
	return err == nil
}

func (p *StackPlan) createClaim(spec volumespec.Claim) (action string, err error) {
	changes, err := control.PlanClaimCreate(p.view(), p.newID(), spec)
	if err != nil {
		return "", err
	}
	if err := p.put(changes...); err != nil {
		return "", err
	}
	return stackspec.Create, p.recordDeclared(onlyProtections(&spec))
}

// updateClaim checks spec again: a failover that was kept may conflict with the settings in the files.
func (p *StackPlan) updateClaim(old *state.VolumeClaim, spec volumespec.Claim) ([]state.Change, error) {
	if err := validate.Claim(&spec); err != nil {
		return nil, apierr.Invalid(`its files conflict with the failover that it has: %v; change that with "shoal volume update", `+
			`or remove it with "shoal volume update %s %s"`, err, removeFailover, spec.Name)
	}
	return control.PlanClaimUpdate(p.view(), old, spec)
}

// checkExternal refuses a volume that no node has. Nodes that do not report their volumes
// might have it, which leaves only a warning.
func (p *StackPlan) checkExternal(name string) error {
	v := p.view()
	if v.VolumeClaim(name) != nil || len(binding.Copies(v, name)) > 0 || v.HasRemoteVolume(name) {
		return nil
	}
	for n := range v.Nodes() {
		if !binding.Down(n) && !binding.HasAgent(n) {
			p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("external volume %s cannot be checked, because node %s does not report its volumes", name, n.Description.Hostname))
			return nil
		}
	}
	return apierr.Invalid(`is external, but no node has it: create it with "shoal volume create %s", or remove external: true`, name)
}
