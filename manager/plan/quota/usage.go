// Package quota computes what stacks request, and refuses the changes that would exceed a quota.
//
// It counts what is desired, not what runs, so that an accepted update never stalls at a full quota.
// Usage is computed from the view in which a change is planned, which keeps concurrent requests in order.
package quota

import (
	"cmp"
	"maps"
	"math"
	"math/bits"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/jobspec"
	"shoal/api/quotaspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// request is what a service or a claim asks for.
type request struct {
	amounts quotaspec.Amounts
	// unknown counts the tasks or volumes that have no value for a resource.
	unknown quotaspec.Amounts
	// defaults are part of amounts.
	defaults quotaspec.Defaults
}

// subject is the service or claim of a request.
type subject struct {
	kind state.Kind
	name string
}

// usage is what the stacks under one quota request.
type usage struct {
	total    quotaspec.Amounts
	requests map[subject]request
}

// sum and product saturate, so that a huge request cannot pass as a negative one.
func sum(a, b int64) int64 { return min(a, math.MaxInt64-b) + b }

func product(a, b int64) int64 {
	high, low := bits.Mul64(uint64(a), uint64(b))
	if high > 0 || low > math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(low)
}

func combine(a, b quotaspec.Amounts, op func(a, b int64) int64) (out quotaspec.Amounts) {
	for _, r := range quotaspec.Resources() {
		*out.Field(r) = op(r.Get(a), r.Get(b))
	}
	return out
}

func totalOf(requests map[subject]request) (total quotaspec.Amounts) {
	for _, r := range requests {
		total = combine(total, r.amounts, sum)
	}
	return total
}

// usageOf counts the larger of what a release has and what it is about to deploy.
func usageOf(v *state.View, q quotaspec.Spec) usage {
	u := usage{requests: map[subject]request{}}
	byStack := storedRequests(v, q)
	for _, requests := range byStack {
		u.total = combine(u.total, totalOf(requests), sum)
		maps.Copy(u.requests, requests)
	}
	for release := range v.Releases() {
		content := pendingContent(v, release)
		if content == nil || !q.Covers(release.Name) {
			continue
		}
		pending := contentRequests(v, content, byStack[release.Name])
		growth := combine(totalOf(pending), totalOf(byStack[release.Name]), func(a, b int64) int64 { return max(a-b, 0) })
		u.total = combine(u.total, growth, sum)
		maps.Copy(u.requests, pending)
	}
	return u
}

// covers counts a temporary clone against the quotas that admins have given its source. It has its own copy of the one in the files.
func covers(v *state.View, q quotaspec.Spec, stack string) bool {
	isOfAdmin := v.Quota(q.Name) != nil
	return q.Covers(stack) || isOfAdmin && q.Covers(v.QuotaStack(stack))
}

// storedRequests returns the requests of the stored objects, by stack.
func storedRequests(v *state.View, q quotaspec.Spec) map[string]map[subject]request {
	byStack := map[string]map[subject]request{}
	add := func(o state.Object, s subject, count func() request) {
		stack, isOfUsers := rbac.StackOf(v, o) // the service of a Git source is the cluster's
		if !isOfUsers || !covers(v, q, stack) {
			return
		}
		if byStack[stack] == nil {
			byStack[stack] = map[subject]request{}
		}
		r := count()
		r.amounts = combine(r.amounts, byStack[stack][s].amounts, sum)
		r.unknown = combine(r.unknown, byStack[stack][s].unknown, sum)
		byStack[stack][s] = r
	}
	for s := range v.Services() {
		add(s, subject{state.KindService, s.Spec.Name}, func() request { return taskRequest(v.Revision(s.ID, s.Revision), desiredTasks(v, s)) })
	}
	for c := range v.VolumeClaims() {
		add(c, subject{state.KindVolumeClaim, c.Spec.Name}, func() request { return claimRequest(v, c.Spec, nil) })
	}
	for p := range v.PersistentVolumes("") {
		if !p.Live() && p.Location.Size > 0 {
			trashed := request{amounts: quotaspec.Amounts{StorageBytes: p.Location.Size}}
			add(p, subject{state.KindPersistentVolume, p.Name}, func() request { return trashed })
		}
	}
	return byStack
}

// desiredTasks leaves out the further tasks of updates. A sleeping service counts as one, so that it can always wake.
func desiredTasks(v *state.View, s *state.Service) int64 {
	var tasks int64
	switch mode := s.Spec.Mode; {
	case mode.Replicated != nil && s.WakesOnConnection():
		return int64(max(s.Replicas(), 1))
	case mode.Replicated != nil:
		return int64(s.Replicas())
	case mode.ReplicatedJob != nil:
		parallelism := *cmp.Or(mode.ReplicatedJob.MaxConcurrent, new(uint64(1)))
		tasks = int64(min(parallelism, *cmp.Or(mode.ReplicatedJob.TotalCompletions, &parallelism)))
	default:
		for range v.EligibleNodes(s) {
			tasks++
		}
	}
	return tasks * overlappingRuns(v, s)
}

func overlappingRuns(v *state.View, s *state.Service) int64 {
	var active int64
	if query.Deref(v.JobPolicy(s)).Overlap == jobspec.Allow {
		for r := range v.JobRuns(s.ID) {
			if r.Status.State.Active() {
				active++
			}
		}
	}
	return max(active, 1)
}

// taskRequest returns the request of some tasks of a revision. Init containers do not run beside the others.
func taskRequest(revision *state.Revision, tasks int64) request {
	effective := query.Deref(revision.Effective())
	resources := query.Deref(effective.Spec.TaskTemplate.Resources)
	r := request{amounts: quotaspec.Amounts{Tasks: tasks}, defaults: query.Deref(revision).Defaults}
	memoryOf := func(limit *swarm.Limit) int64 {
		if query.Deref(limit).MemoryBytes == 0 {
			r.unknown.MemoryBytes = tasks
		}
		return query.Deref(limit).MemoryBytes
	}
	memory := memoryOf(resources.Limits)
	for _, c := range query.Deref(effective.Run).Sidecars {
		memory = sum(memory, memoryOf(c.Limits))
	}
	for _, c := range query.Deref(effective.Run).InitContainers {
		memory = max(memory, memoryOf(c.Limits))
	}
	cpu := query.Deref(resources.Reservations).NanoCPUs
	if cpu == 0 {
		r.unknown.NanoCPUs = tasks
	}
	r.amounts.MemoryBytes = product(memory, tasks)
	r.amounts.NanoCPUs = product(cpu, tasks)
	return r
}

// claimRequest counts the volumes that a claim has, or will have for its services and for further ones.
func claimRequest(v *state.View, claim volumespec.Claim, further []*state.Service) request {
	volumes := int64(len(v.VolumesOfClaim(claim.Name)))
	if claim.Per != volumespec.PerReplica {
		volumes = 1
	} else {
		for s := range v.ServicesMounting(claim.Name) {
			volumes = max(volumes, desiredTasks(v, s))
		}
		for _, s := range further {
			for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
				if m.Source == claim.Name {
					volumes = max(volumes, desiredTasks(v, s))
				}
			}
		}
	}
	if claim.Size == 0 {
		return request{unknown: quotaspec.Amounts{StorageBytes: max(volumes, 1)}}
	}
	return request{amounts: quotaspec.Amounts{StorageBytes: product(claim.Size, volumes)}}
}

// pendingContent returns what the operation of a release has yet to deploy, or nil.
func pendingContent(v *state.View, r *state.Release) *appspec.Content {
	if r == nil || r.Operation.Done() {
		return nil
	}
	for _, step := range r.Operation.Steps {
		if stored := v.ReleaseContent(r.Name, step.Revision); stored != nil && step.Type == appspec.StepDeploy && step.State == appspec.StepPending {
			return &stored.Content
		}
	}
	return nil
}

// contentRequests returns the requests of a stack after content has replaced its services. Hooks are brief, so they only need values.
func contentRequests(v *state.View, content *appspec.Content, stored map[subject]request) map[subject]request {
	requests := map[subject]request{}
	for s, r := range stored {
		if s.kind != state.KindService {
			requests[s] = r
		}
	}
	var services []*state.Service
	for _, spec := range content.Spec.Services {
		s, revision := prospective(v, spec)
		services = append(services, s)
		requests[subject{state.KindService, spec.Name}] = taskRequest(revision, desiredTasks(v, s))
	}
	for _, h := range content.Hooks {
		_, revision := prospective(v, h.Service)
		requests[subject{state.KindService, h.Service.Name}] = request{unknown: taskRequest(revision, 1).unknown}
	}
	for _, claim := range content.Spec.Claims {
		requests[subject{state.KindVolumeClaim, claim.Name}] = claimRequest(v, claim, services)
	}
	return requests
}

// prospective returns the service and the revision that a deploy would make of a spec.
func prospective(v *state.View, spec stackspec.Service) (*state.Service, *state.Revision) {
	s := &state.Service{Spec: spec.ServiceSpec}
	s.SetSettings(spec.Settings)
	if policy := s.AutoscalePolicy(); policy.Applies() {
		s.SetReplicas(min(max(s.Replicas(), policy.Min), policy.Max))
	}
	if old := v.ServiceByName(spec.Name); old != nil {
		v.KeepReplicas(s, old)
	}
	return s, &state.Revision{Spec: s.Spec, Run: spec.Run, Defaults: v.DefaultsFor(nil, &s.Spec, spec.Run)}
}
