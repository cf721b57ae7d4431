package control

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// checkReplicas refuses more replicas of an image that expects to have its files to itself.
// A new image may not, so its node decides when the second replica starts.
func (c DataCheck) checkReplicas() error {
	next := &c.Next.Service
	count := maxReplicas(next)
	if count < 2 || c.Old != nil && (count <= maxReplicas(c.Old) || !sameRepository(&c.Old.Spec, &next.Spec)) {
		return nil
	}
	for _, m := range binding.DataMounts(c.View, &next.Spec) {
		if !m.IsForOneReplica(c.View, next) || query.Deref(c.Next.Run).Identity != "" && m.Anonymous {
			continue
		}
		database := m.DatabaseOf(c.View, &next.Spec)
		switch isShared := binding.SharedByReplicas(c.View, next, m); {
		case isShared && database != "":
			return apierr.Conflict("%d replicas of %s would write to %s at once, and corrupt it: %s", count, database, describeData(m), ownVolumeAdvice)
		case isShared:
			return apierr.Conflict("%d replicas would write to %s at once, where the image declares a VOLUME: %s; if the program allows it, %s",
				count, describeData(m), ownVolumeAdvice, shareAdvice(m))
		case database != "" && len(binding.Copies(c.View, m.Source)) == 1 && !hasSeveralAnonymous(c.View, next, m):
			return emptyReplicaError(database, "the data in "+describeData(m))
		}
	}
	isFirstGrowth := c.Old != nil && maxReplicas(c.Old) == 1 && query.Deref(c.Next.Run).Identity == ""
	if isFirstGrowth && binding.UnwrittenVolume(c.View, &next.Spec) != "" && len(binding.DataMounts(c.View, &next.Spec)) == 0 {
		return emptyReplicaError("this database", "the first")
	}
	return nil
}

const ownVolumeAdvice = "run one replica, or give each its own data in a named volume with x-claim: {per: replica}"

func emptyReplicaError(database, beside string) error {
	return apierr.Conflict("a second replica of %s would start empty beside %s, and get part of the writes: %s; "+
		"for a cache or a read replica, give a named volume, or else the container, the label %s=%s", database, beside, ownVolumeAdvice, volumespec.LabelOnNodeLoss, volumespec.Empty)
}

func maxReplicas(s *state.Service) int {
	if s.Spec.Mode.Replicated == nil {
		return 1
	}
	if policy := s.AutoscalePolicy(); policy.Applies() {
		return max(s.Replicas(), policy.Max)
	}
	return s.Replicas()
}

// hasSeveralAnonymous reports whether a service has had several replicas, each with its own anonymous volume.
func hasSeveralAnonymous(v *state.View, s *state.Service, m binding.Mount) bool {
	for p := range v.AnonymousVolumesOfService(s.Spec.Name) {
		if m.Anonymous && p.Target == m.Target && p.Name != m.Source {
			return true
		}
	}
	return false
}

func shareAdvice(m binding.Mount) string {
	if m.HostPath != "" {
		return "set the container label " + volumespec.LabelShareable + "=true"
	}
	return "set x-volume: {shareable: true} or the volume label " + volumespec.LabelShareable + "=true"
}

// checkOtherWriters refuses a service that begins to write to the data of another stack, or beside a copy of itself.
func (c DataCheck) checkOtherWriters() error {
	spec := &c.Next.Spec
	for _, m := range binding.DataMounts(c.View, spec) {
		if m.ReadOnly || m.Anonymous || c.wrote(m) {
			continue
		}
		others := slices.Collect(c.View.ServicesMounting(m.Source))
		for p := range c.View.VolumesNamed(m.Source) {
			others = append(others, binding.Services(c.View, p)...)
		}
		for _, other := range others {
			if other.Spec.Name == spec.Name || other.OneOff != nil {
				continue
			}
			common := binding.CommonWritable(c.View, &other.Spec, spec)
			if i := slices.IndexFunc(common, func(theirs binding.Mount) bool { return theirs.Source == m.Source }); i >= 0 {
				if err := c.checkPair(m, other, common[i]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (c DataCheck) wrote(m binding.Mount) bool {
	return c.Old != nil && slices.ContainsFunc(binding.DataMounts(c.Before, &c.Old.Spec), func(was binding.Mount) bool {
		return was.Source == m.Source && !was.ReadOnly
	})
}

// checkPair decides whether the service may write to its mount m while other writes to the same data as theirs.
func (c DataCheck) checkPair(m binding.Mount, other *state.Service, theirs binding.Mount) error {
	spec := &c.Next.Spec
	stack := spec.Labels[stackspec.Label]
	otherStack := other.Spec.Labels[stackspec.Label]
	database := theirs.DatabaseOf(c.View, &other.Spec)
	inTwoStacks := stack != "" && otherStack != "" && stack != otherStack
	switch {
	case inTwoStacks && m.Stack != "" && theirs.Stack != "":
		return apierr.Conflict("would write to volume %s, which belongs to stack %s: give it another name, or declare it with external: true to share it",
			m.Source, otherStack)
	case inTwoStacks && m.HostPath != "" && database != "":
		return apierr.Conflict("would write to the directory %s, which has the %s files of service %s: use another directory, or mount it read-only",
			m.HostPath, database, other.Spec.Name)
	case c.Next.InStack && stack == otherStack: // the planner knows which services the files define
		return nil
	case converge.IsJob(spec), converge.IsJob(&other.Spec), maxReplicas(other) == 0, maxReplicas(&c.Next.Service) == 0:
		return nil
	case !theirs.IsPrivate(c.View, &other.Spec) || !sameRepository(&other.Spec, spec):
		return nil
	case database != "" && m.Target == theirs.Target, sameProcess(&other.Spec, spec):
		return apierr.Conflict(`would run the image of service %s on %s, so both would write to it: if it replaces that service, first run `+
			`"shoal service rm %[1]s"; if the program allows two writers, %[3]s`, other.Spec.Name, describeData(m), shareAdvice(m))
	}
	return nil
}

// sameProcess tells a renamed service from a worker with the same image, which has another command or variable.
func sameProcess(a, b *swarm.ServiceSpec) bool {
	x := a.TaskTemplate.ContainerSpec
	y := b.TaskTemplate.ContainerSpec
	return slices.Equal(x.Command, y.Command) && slices.Equal(x.Args, y.Args) && slices.Equal(x.Env, y.Env)
}
