package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/quotaspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// KindQuota is the kind of Quota.
const KindQuota Kind = "quota"

// Quota limits what stacks may request. Its usage is not stored, but computed from a view.
type Quota struct {
	swarm.Meta
	Spec quotaspec.Spec
}

// Kind implements Object.
func (*Quota) Kind() Kind { return KindQuota }

// Key implements Object.
func (q *Quota) Key() string { return q.Spec.Name }

func (q *Quota) meta() *swarm.Meta { return &q.Meta }

func quotaKind() kindSpec[*Quota] { return kindSpec[*Quota]{lowDisk: refuseCreate} }

// Quota returns the quota with this name, or nil.
func (v *View) Quota(name string) *Quota { return tableGet(v.tables.quotas, name) }

// Quotas yields all quotas by name.
func (v *View) Quotas() iter.Seq[*Quota] { return tablePrefix(v.tables.quotas, "") }

// DefaultsFor returns the defaults of the next revision of a service, whose current one may be nil.
// It keeps those of the current one unless the tasks are replaced.
func (v *View) DefaultsFor(current *Revision, spec *swarm.ServiceSpec, run *runspec.Spec) quotaspec.Defaults {
	var defaults quotaspec.Defaults
	for q := range v.Quotas() {
		if q.Spec.Covers(v.QuotaStack(spec.Labels[stackspec.Label])) {
			defaults = defaults.Smaller(q.Spec.Defaults)
		}
	}
	hasNone := defaults == (quotaspec.Defaults{}) && (current == nil || current.Defaults == defaults)
	if hasNone {
		return defaults
	}
	if current.DifferenceTo(spec, run) != Differs {
		return current.Defaults
	}
	return neededDefaults(defaults, spec, run)
}

// neededDefaults drops the defaults for which a spec has values.
func neededDefaults(d quotaspec.Defaults, spec *swarm.ServiceSpec, run *runspec.Spec) quotaspec.Defaults {
	limit, reserved := resourcesOf(spec)
	lacksLimit := func(c runspec.Container) bool { return c.Limits == nil || c.Limits.MemoryBytes == 0 }
	othersLackLimit := run != nil && slices.ContainsFunc(slices.Concat(run.InitContainers, run.Sidecars), lacksLimit)
	if limit.MemoryBytes > 0 && !othersLackLimit {
		d.LimitMemory = 0
	}
	if reserved.MemoryBytes > 0 {
		d.ReserveMemory = 0
	}
	if reserved.NanoCPUs > 0 {
		d.ReserveNanoCPUs = 0
	}
	return d
}

func resourcesOf(spec *swarm.ServiceSpec) (swarm.Limit, swarm.Resources) {
	resources := cmp.Or(spec.TaskTemplate.Resources, &swarm.ResourceRequirements{})
	return *cmp.Or(resources.Limits, &swarm.Limit{}), *cmp.Or(resources.Reservations, &swarm.Resources{})
}

// Effective returns r, which may be nil, as its tasks run: with the defaults in its spec. A default limit
// rises to an explicit reservation, and a default reservation stays within a limit.
func (r *Revision) Effective() *Revision {
	if r == nil || r.Defaults == (quotaspec.Defaults{}) {
		return r
	}
	out := *r
	out.Defaults = quotaspec.Defaults{}
	limit, reserved := resourcesOf(&r.Spec)
	if limit.MemoryBytes == 0 && r.Defaults.LimitMemory > 0 {
		softLimit := cmp.Or(r.Run, &runspec.Spec{}).MemoryReservation
		limit.MemoryBytes = max(r.Defaults.LimitMemory, reserved.MemoryBytes, softLimit)
	}
	reserved.MemoryBytes = cmp.Or(reserved.MemoryBytes, within(r.Defaults.ReserveMemory, limit.MemoryBytes))
	reserved.NanoCPUs = cmp.Or(reserved.NanoCPUs, within(r.Defaults.ReserveNanoCPUs, limit.NanoCPUs))
	out.Spec.TaskTemplate.Resources = &swarm.ResourceRequirements{Limits: &limit, Reservations: &reserved}
	if r.Run != nil && r.Defaults.LimitMemory > 0 {
		out.Run = new(*r.Run)
		out.Run.InitContainers = withMemoryLimit(r.Run.InitContainers, r.Defaults.LimitMemory)
		out.Run.Sidecars = withMemoryLimit(r.Run.Sidecars, r.Defaults.LimitMemory)
	}
	return &out
}

// within lowers an amount to a limit, unless that is 0.
func within(amount, limit int64) int64 { return min(amount, cmp.Or(limit, amount)) }

func withMemoryLimit(containers []runspec.Container, bytes int64) []runspec.Container {
	containers = slices.Clone(containers)
	for i, c := range containers {
		limit := *cmp.Or(c.Limits, &swarm.Limit{})
		limit.MemoryBytes = cmp.Or(limit.MemoryBytes, max(bytes, c.MemoryReservation))
		containers[i].Limits = &limit
	}
	return containers
}
