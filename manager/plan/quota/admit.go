package quota

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api/quotaspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// Admit refuses changes that raise a request above a quota. Rollbacks pass, and so does whatever adds nothing.
func Admit(v *state.View, changes []state.Change) error {
	if query.IsRollback(v, changes) {
		return nil
	}
	return admit(v, changes, check)
}

// AdmitLimited is Admit for a limited user, who could otherwise multiply a quota by rolling back one stack after another.
func AdmitLimited(v *state.View, changes []state.Change) error {
	if query.IsRollback(v, changes) {
		return admit(v, changes, checkRollback)
	}
	return admit(v, changes, check)
}

// checkRollback adds a fault for each resource that exceeds its limit already, and would grow.
func checkRollback(q quotaspec.Spec, before, after usage, faults *apierr.List) {
	for _, r := range quotaspec.Resources() {
		if isOver(q, r, before.total) && r.Get(after.total) > r.Get(before.total) {
			faults.Add("quota", q.Name, apierr.Conflict(`%s, and the rollback would raise that to %s: free some of what "shoal quota ls" shows, or ask an admin to roll back`,
				describeUsage(q, r, before.total), r.Format(r.Get(after.total))))
		}
	}
}

func admit(v *state.View, changes []state.Change, check func(q quotaspec.Spec, before, after usage, faults *apierr.List)) error {
	if !slices.ContainsFunc(changes, isCounted) || !mayHaveQuota(v, changes) {
		return nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	after := draft.View()
	var faults apierr.List
	for _, q := range applicable(after, changedStacks(after, changes)) {
		check(q, usageOf(v, q), usageOf(after, q), &faults)
	}
	return faults.Err()
}

// Admitter has Admit as a method, for the controllers in lower layers.
type Admitter struct{}

// Admit calls the function of that name.
func (Admitter) Admit(v *state.View, changes []state.Change) error { return Admit(v, changes) }

func isCounted(c state.Change) bool {
	switch c.Object().(type) {
	case *state.Service, *state.VolumeClaim, *state.Release, *state.JobRun:
		return true
	}
	return false
}

// mayHaveQuota spares most clusters the draft.
func mayHaveQuota(v *state.View, changes []state.Change) bool {
	for range v.Quotas() {
		return true
	}
	hasContent := func(c state.Change) bool {
		return c.Kind() == state.KindStackRevision || c.Kind() == state.KindReleaseContent
	}
	return slices.ContainsFunc(changes, hasContent) || len(applicable(v, changedStacks(v, changes))) > 0
}

func changedStacks(v *state.View, changes []state.Change) []string {
	stacks := map[string]bool{}
	for _, c := range changes {
		if isCounted(c) {
			stack, _ := rbac.StackOf(v, c.Object())
			stacks[stack] = true
		}
	}
	return slices.Sorted(maps.Keys(stacks))
}

// applicable returns the quotas with limits that cover any of the stacks.
func applicable(v *state.View, stacks []string) (quotas []quotaspec.Spec) {
	for q := range v.Quotas() {
		isCovered := func(stack string) bool { return covers(v, q.Spec, stack) }
		if q.Spec.Limits != (quotaspec.Amounts{}) && slices.ContainsFunc(stacks, isCovered) {
			quotas = append(quotas, q.Spec)
		}
	}
	for _, stack := range stacks {
		if own, exists := ofManifest(v, stack); exists {
			quotas = append(quotas, own)
		}
	}
	return quotas
}

// ofManifest returns the quota in the files of a stack. It adds to the others, so it cannot raise an allowance.
func ofManifest(v *state.View, stack string) (_ quotaspec.Spec, exists bool) {
	limits := query.Deref(v.StackRevision(stack, query.Deref(v.Stack(stack)).Revision)).Spec.Quota
	if content := pendingContent(v, v.Release(stack)); content != nil {
		limits = content.Spec.Quota
	}
	return quotaspec.Spec{Name: "stack/" + stack, Stacks: []string{stack}, Limits: limits}, limits != (quotaspec.Amounts{})
}

func sortedSubjects(u usage) []subject {
	return slices.SortedFunc(maps.Keys(u.requests), func(a, b subject) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.name, b.name))
	})
}

func (s subject) noun() string {
	if s.kind == state.KindService {
		return "service"
	}
	return "volume"
}

// check adds a fault for each request without a value, and one for the largest addition to each exceeded limit.
func check(q quotaspec.Spec, before, after usage, faults *apierr.List) {
	for _, r := range quotaspec.Resources() {
		limit := r.Get(q.Limits)
		if limit == 0 {
			continue
		}
		var largest subject
		var largestAddition int64
		for _, s := range sortedSubjects(after) {
			if r.Get(after.requests[s].unknown) > r.Get(before.requests[s].unknown) {
				faults.Add(s.noun(), s.name, missingValue(q, r, s))
			}
			if addition := r.Get(after.requests[s].amounts) - r.Get(before.requests[s].amounts); addition > largestAddition {
				largest = s
				largestAddition = addition
			}
		}
		if total := r.Get(after.total); total > limit && total > r.Get(before.total) {
			faults.Add(largest.noun(), largest.name, apierr.Conflict("%s; %s adds %s: %s",
				excess(q, r, total), largest.name, r.Format(largestAddition), advice(r, after.requests[largest].defaults)))
		}
	}
}

// advice says how a request that has some defaults can fit.
func advice(r quotaspec.Resource, defaults quotaspec.Defaults) string {
	const general = `request less, or free some of what "shoal quota ls" shows`
	switch {
	case r == quotaspec.Storage:
		return general + "; volumes in the trash count until they are purged"
	case r == quotaspec.Memory && defaults.LimitMemory > 0:
		return general + "; without a limit of its own, it gets the default of " + r.Format(defaults.LimitMemory)
	case r == quotaspec.CPU && defaults.ReserveNanoCPUs > 0:
		return general + "; without a reservation of its own, it gets the default of " + r.Format(defaults.ReserveNanoCPUs)
	}
	return general
}

func excess(q quotaspec.Spec, r quotaspec.Resource, total int64) string {
	return fmt.Sprintf("quota %s: %s would be %s of %s", q.Name, r, r.Format(total), r.Format(r.Get(q.Limits)))
}

func missingValue(q quotaspec.Spec, r quotaspec.Resource, s subject) error {
	next := "give the claim a size"
	hasDefault := false
	switch r {
	case quotaspec.CPU:
		next = "set deploy.resources.reservations.cpus or --reserve-cpu"
		hasDefault = q.Defaults.ReserveNanoCPUs > 0
	case quotaspec.Memory:
		next = "set deploy.resources.limits.memory or --limit-memory, for each container"
		hasDefault = q.Defaults.LimitMemory > 0
	default:
	}
	if hasDefault {
		next += fmt.Sprintf(`, or apply the default with "shoal service update --force %s"`, s.name)
	}
	return apierr.Conflict("quota %s counts %s, for which it has no value: %s", q.Name, r, next)
}

// Replicas returns how many of the wanted replicas of a service its quotas allow, and if those are fewer, why.
// It never returns less than the service has.
func Replicas(v *state.View, s *state.Service, wanted int) (allowed int, reason string) {
	allowed = wanted
	if wanted <= s.Replicas() {
		return allowed, ""
	}
	stack, _ := rbac.StackOf(v, s)
	for _, q := range applicable(v, []string{stack}) {
		now := usageOf(v, q).total
		for allowed > s.Replicas() {
			r, total := exceeded(q, now, totalWithReplicas(v, q, s, allowed))
			if r == "" {
				break
			}
			reason = cmp.Or(reason, excess(q, r, total))
			// Each replica adds the same, so this is exact unless volumes are left from earlier replicas.
			each := max((total-r.Get(now))/int64(allowed-s.Replicas()), 1)
			room := max(r.Get(q.Limits)-r.Get(now), 0)
			allowed = min(allowed-1, s.Replicas()+int(room/each))
		}
	}
	return allowed, reason
}

func totalWithReplicas(v *state.View, q quotaspec.Spec, s *state.Service, replicas int) quotaspec.Amounts {
	scaled := *s
	scaled.SetReplicas(replicas)
	draft := state.NewDraft(v)
	_ = draft.Add([]state.Change{state.Put(&scaled)}) // a stored service with another count is valid
	return usageOf(draft.View(), q).total
}

// exceeded returns a resource that has grown above its limit, or "".
func exceeded(q quotaspec.Spec, before, after quotaspec.Amounts) (_ quotaspec.Resource, total int64) {
	for _, r := range quotaspec.Resources() {
		if limit := r.Get(q.Limits); limit > 0 && r.Get(after) > max(limit, r.Get(before)) {
			return r, r.Get(after)
		}
	}
	return "", 0
}
