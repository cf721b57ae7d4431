package quota

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api/access"
	"shoal/api/quotaspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const maxQuotas = 200

// PlanPut creates or replaces a valid quota. One below the current usage stops nothing.
func PlanPut(v *state.View, spec quotaspec.Spec) ([]state.Change, error) {
	next := query.Deref(v.Quota(spec.Name))
	if v.Quota(spec.Name) == nil && len(slices.Collect(v.Quotas())) >= maxQuotas {
		return nil, apierr.Conflict(`a cluster can have at most %d quotas: remove one with "shoal quota rm"`, maxQuotas)
	}
	next.Spec = spec
	return []state.Change{state.Put(&next)}, nil
}

// PlanRemoval removes a quota. Tasks keep its defaults until they are next updated.
func PlanRemoval(v *state.View, name string) ([]state.Change, error) {
	if v.Quota(name) == nil {
		return nil, apierr.NotFound("quota", name)
	}
	return []state.Change{state.Delete(state.KindQuota, name)}, nil
}

// List returns the quotas that concern the holder of rights, which may be nil. v must not be filtered.
func List(v *state.View, rights *access.Rights) []quotaspec.Status {
	scope := query.Deref(rights)
	stacks := slices.DeleteFunc(v.StackNames(), func(name string) bool { return !scope.Covers(name) })
	list := []quotaspec.Status{}
	for q := range v.Quotas() {
		sharesStacks := slices.ContainsFunc(slices.Concat(stacks, scope.Patterns()), q.Spec.Covers) || slices.ContainsFunc(q.Spec.Stacks, scope.Covers)
		if scope.Covers("") || sharesStacks {
			list = append(list, Describe(v, q.Spec, scope.Covers("")))
		}
	}
	for _, stack := range stacks {
		if own, exists := ofManifest(v, stack); exists {
			status := Describe(v, own, true)
			status.OfManifest = true
			list = append(list, status)
		}
	}
	return list
}

// Describe returns a quota with its usage. Its warnings name services and claims only if showsNames is set.
func Describe(v *state.View, q quotaspec.Spec, showsNames bool) quotaspec.Status {
	u := usageOf(v, q)
	status := quotaspec.Status{Spec: q, Used: u.total, Warnings: defaultWarnings(v, q, u)}
	for _, r := range quotaspec.Resources() {
		if r.Get(q.Limits) == 0 {
			continue
		}
		if isOver(q, r, u.total) {
			status.Warnings = append(status.Warnings, fmt.Sprintf("quota %s: %s; nothing is stopped, and nothing may be added", q.Name, describeUsage(q, r, u.total)))
		}
		var uncounted []string
		for _, s := range sortedSubjects(u) {
			if r.Get(u.requests[s].unknown) > 0 {
				uncounted = append(uncounted, s.name)
			}
		}
		if len(uncounted) > 0 && showsNames {
			status.Warnings = append(status.Warnings, fmt.Sprintf("quota %s: %s does not include %s, which cannot grow until an update sets a value or applies a default",
				q.Name, r, strings.Join(query.Bounded(uncounted), ", ")))
		}
	}
	return status
}

// defaultWarnings reports a limit of q that would be exceeded once its services have the current defaults.
func defaultWarnings(v *state.View, q quotaspec.Spec, now usage) (warnings []string) {
	updated := maps.Clone(now.requests)
	for s := range v.Services() {
		key := subject{state.KindService, s.Spec.Name}
		if _, isCovered := updated[key]; isCovered {
			next := query.Deref(v.Revision(s.ID, s.Revision))
			next.Defaults = v.DefaultsFor(nil, &s.Spec, next.Run)
			updated[key] = taskRequest(&next, desiredTasks(v, s))
		}
	}
	if r, total := exceeded(q, now.total, totalOf(updated)); r != "" {
		warnings = append(warnings, excess(q, r, total)+" with the defaults, so updates can be refused: lower the default, or raise the quota")
	}
	return warnings
}

func isOver(q quotaspec.Spec, r quotaspec.Resource, used quotaspec.Amounts) bool {
	return r.Get(q.Limits) > 0 && r.Get(used) > r.Get(q.Limits)
}

func describeUsage(q quotaspec.Spec, r quotaspec.Resource, used quotaspec.Amounts) string {
	return fmt.Sprintf("%s is %s of %s", r, r.Format(r.Get(used)), r.Format(r.Get(q.Limits)))
}

// Excess describes each limit of a quota that its stacks exceed.
func Excess(v *state.View, q quotaspec.Spec) (limits []string) {
	used := usageOf(v, q).total
	for _, r := range quotaspec.Resources() {
		if isOver(q, r, used) {
			limits = append(limits, describeUsage(q, r, used))
		}
	}
	return limits
}
