package control

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// minFailoverManagers is the smallest number of managers that keeps a leader when one is lost.
const minFailoverManagers = 3

// CheckFailoverManagers fails if the loss of one manager would leave no leader to renew leases or promote copies.
func CheckFailoverManagers(v *state.View) error {
	managers := 0
	for n := range v.Nodes() {
		if n.Spec.Role == swarm.NodeRoleManager {
			managers++
		}
	}
	if managers >= minFailoverManagers {
		return nil
	}
	return apierr.Conflict(`failover requires %d managers, and the cluster has %d; add some with "shoal node promote NODE"`,
		minFailoverManagers, managers)
}

// checkNewFailover checks a claim that is getting failover. One that has it can always be updated.
func checkNewFailover(v *state.View, spec *volumespec.Claim) error {
	old := v.VolumeClaim(spec.Name)
	if spec.Failover == nil || old != nil && old.Spec.Failover != nil {
		return nil
	}
	for s := range v.ServicesMounting(spec.Name) {
		if delaysReplacement(s) {
			return apierr.At("Failover", apierr.Conflict("volume %s cannot have failover while service %s has replace_after; "+
				`remove that first with "shoal service update --replace-after 0s %[2]s"`, spec.Name, s.Spec.Name))
		}
	}
	return apierr.At("Failover", CheckFailoverManagers(v))
}

// checkFailoverClass checks a claim with failover that has no standby.
func checkFailoverClass(spec *volumespec.Claim, class volumespec.Class) error {
	switch {
	case spec.Failover == nil || spec.Standby != nil:
	case class.Driver.Local():
		return apierr.Invalid("failover requires a standby copy: set standby.every or --standby-every, or remove failover")
	case class.Fence == "":
		return apierr.Invalid(`failover on shared storage requires a fence, and class %s has none: `+
			`see --fence in "shoal volume class update --help", or remove failover and use "shoal volume rebind --node-off"`, class.Name)
	case spec.Access.IsMultiNode():
		return apierr.Invalid("failover requires access single-writer or node, because the tasks of access %s run on several nodes", spec.Access)
	}
	return nil
}

// checkFence checks a class whose fence changes.
func checkFence(v *state.View, spec volumespec.Class) error {
	if spec.Fence == volumespec.FenceDetach {
		return CheckDetachFence(v, spec.Plugin)
	}
	if spec.Fence != "" {
		_, err := FenceService(v, spec.Fence)
		return err
	}
	for c := range v.VolumeClaims() {
		if c.Spec.Class == spec.Name && c.Spec.Failover != nil {
			return apierr.Conflict(`claim %s needs the fence of class %s; first run "shoal volume update --failover none %[1]s"`, c.Spec.Name, spec.Name)
		}
	}
	return nil
}

// FenceService returns the service that a fence runs.
func FenceService(v *state.View, fence volumespec.Fence) (*state.Service, error) {
	s := v.ServiceByName(fence.Service())
	if s == nil || s.OneOff != nil {
		return nil, apierr.Invalid("service %.100s of the fence does not exist: create it with 0 replicas", fence.Service())
	}
	return s, nil
}

func delaysReplacement(s *state.Service) bool {
	return s.Scheduling != nil && s.Scheduling.ReplaceAfter != 0
}

// checkReplaceAfter refuses a second setting for how long a volume with failover waits for its node.
func (a *admission) checkReplaceAfter() error {
	if !delaysReplacement(&a.Service) {
		return nil
	}
	if failsOver, _ := binding.FailoverMounts(a.view, &a.Spec); failsOver != "" {
		return apierr.At("Scheduling.ReplaceAfter", apierr.Invalid("invalid Scheduling.ReplaceAfter: volume %s has failover, "+
			"which decides when the task is replaced; remove replace_after, and set failover.after of the volume", failsOver))
	}
	return nil
}

// CheckFailoverMounts fails if a service mounts a volume with failover, but could not follow it to another node.
func CheckFailoverMounts(v *state.View, spec *swarm.ServiceSpec) error {
	failsOver, stays := binding.FailoverMounts(v, spec)
	switch {
	case failsOver == "":
	case spec.Mode.Global != nil || spec.Mode.GlobalJob != nil:
		return apierr.Invalid("service %s is global, so it cannot follow volume %s in a failover; use a replicated mode", spec.Name, failsOver)
	case stays != "":
		return apierr.Invalid("service %s cannot follow volume %s in a failover without volume %s; give that one failover too",
			spec.Name, failsOver, stays)
	}
	return nil
}

// checkFailover refuses only new mounts. Claims get failover one at a time, which must not block other updates.
func (a *admission) checkFailover() error {
	if a.old != nil && slices.Equal(binding.Mounts(&a.old.Spec.TaskTemplate), binding.Mounts(&a.Spec.TaskTemplate)) {
		return nil
	}
	return apierr.At("TaskTemplate.ContainerSpec.Mounts", CheckFailoverMounts(a.view, &a.Spec))
}

func failoverWarning(v *state.View, spec *swarm.ServiceSpec) []string {
	if err := CheckFailoverMounts(v, spec); err != nil {
		return []string{err.Error()}
	}
	return nil
}
