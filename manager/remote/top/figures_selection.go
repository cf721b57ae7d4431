package top

import (
	"maps"
	"slices"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const defaultPoints = 360

// selectServices goes by ID, so that a stack sees nothing of an earlier one with its name.
// Of the services that have been removed, a caller with restrictions sees only those of its present stacks.
func selectServices(v *state.View, stack string, refs []string) ([]*state.Service, usage.Selection, error) {
	services, err := findServices(v, stack, refs)
	if err != nil {
		return nil, usage.Selection{}, err
	}
	isUnrestricted := v == v.Whole()
	if isUnrestricted && stack == "" && len(refs) == 0 {
		return services, usage.Selection{AllServices: true}, nil
	}
	if len(services) > maxServices {
		return nil, usage.Selection{}, apierr.Invalid("%d services are selected, and the limit is %d; name a stack or services", len(services), maxServices)
	}
	var selection usage.Selection
	for _, s := range services {
		selection.ServiceIDs = append(selection.ServiceIDs, s.ID)
	}
	if len(refs) == 0 {
		former := slices.Sorted(maps.Keys(formerServices(v, stack)))
		selection.ServiceIDs = append(selection.ServiceIDs, former[:min(len(former), maxServices-len(services))]...)
	}
	return services, selection, nil
}

// formerServices returns the names of the services that were removed from a stack, or from any, by ID.
func formerServices(v *state.View, stack string) map[string]string {
	names := map[string]string{}
	for s := range v.Stacks() {
		if stack != "" && s.Name != stack {
			continue
		}
		for _, m := range s.Members {
			if v.Whole().Service(m.ID) == nil {
				names[m.ID] = m.Name
			}
		}
	}
	return names
}

func findServices(v *state.View, stack string, refs []string) ([]*state.Service, error) {
	switch {
	case stack != "" && len(refs) > 0:
		return nil, apierr.Invalid("stack and service cannot be combined; leave out one of them")
	case stack != "" && !v.HasStack(stack):
		return nil, apierr.NotFound("stack", stack)
	case stack != "":
		return slices.Collect(v.ServicesOfStack(stack)), nil
	case len(refs) == 0:
		return slices.Collect(v.Services()), nil
	}
	return findEach(v, refs, query.FindService)
}

func findNodes(v *state.View, refs []string) ([]*state.Node, error) {
	if len(refs) == 0 {
		return slices.Collect(v.Nodes()), nil
	}
	return findEach(v, refs, query.FindNode)
}

func findEach[T state.Object](v *state.View, refs []string, find func(*state.View, string) (T, error)) (found []T, _ error) {
	seen := map[string]bool{}
	for _, ref := range refs {
		object, err := find(v, ref)
		if err != nil {
			return nil, err
		}
		if !seen[object.Key()] {
			seen[object.Key()] = true
			found = append(found, object)
		}
	}
	return found, nil
}

// limitRange returns the part of a range that lies in the last week. A zero since means length before the end.
func limitRange(since, until, now time.Time, length time.Duration) (start, end time.Time) {
	if until.IsZero() || until.After(now) {
		until = now
	}
	if since.IsZero() {
		since = until.Add(-length)
	}
	if oldest := now.Add(-usage.Week); since.Before(oldest) {
		since = oldest
	}
	if since.After(until) {
		since = until
	}
	return since.UTC(), until.UTC()
}

// chooseStep returns a multiple of the step at which nodes keep the start of the range.
func chooseStep(wanted time.Duration, since, until, now time.Time) time.Duration {
	length := until.Sub(since)
	least := max(wanted, length/(usage.MaxPoints-1))
	if wanted == 0 {
		least = length / (defaultPoints - 1)
	}
	if now.Sub(since) > usage.FineHours*time.Hour {
		least = max(least, usage.CoarseStep)
	}
	for _, minutes := range []int{1, 2, 5, 10, 20, 30, 60, 120, 180, 360, 720} {
		if step := time.Duration(minutes) * time.Minute; step >= least {
			return step
		}
	}
	return 24 * time.Hour
}
