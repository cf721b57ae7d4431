package history

import (
	"slices"
	"time"

	"shoal/api/failure"
	"shoal/api/timeline"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	retention = timeline.Retention
	// A group is one kind of failure of one service or stack, so that crashes do not displace a failed deploy.
	maxGroupRecords = failure.MaxOfKind
	maxRecords      = failure.MaxRecords
	// maxStoredLogBytes bounds the output in all records.
	maxStoredLogBytes = 8 << 20
	// maxRemovedCounts bounds the counts of removed services and stacks.
	maxRemovedCounts = 1000
	// Further failures in one round are only counted.
	roundGroupRecords = 3
	roundRecords      = 20
	// sameIncident is how close failures must be to count once toward crashing, as when a host reboots.
	sameIncident = 3 * time.Second
)

// update is what a round writes about one subject.
type update struct {
	count   state.FailureCount
	records []*observation
}

// plan counts all new observations, and chooses those that get a record.
func plan(v *state.View, found []*observation, now time.Time) (updates []*update) {
	bySubject := map[string]*update{}
	var failures []*observation
	for _, o := range found {
		subject := subjectOf(o.Failure)
		stored, u := query.Deref(v.FailureCount(subject)), bySubject[subject]
		routine := o.succeeded && o.Kind == failure.Deploy && u == nil && stored.Deploy.At.IsZero()
		if routine || o.index <= stored.Through || now.Sub(o.At) >= retention {
			continue
		}
		if u == nil {
			stored.Subject, stored.Hours, stored.Crashes = subject, slices.Clone(stored.Hours), slices.Clone(stored.Crashes)
			u = &update{count: stored}
			bySubject[subject], updates = u, append(updates, u)
		}
		u.count.Through = max(u.count.Through, o.index)
		switch {
		case !o.succeeded:
			count(&u.count, o)
			if o.Kind == failure.OOM {
				u.count.LastOOM = u.count.Last
			}
			failures = append(failures, o)
		case o.Kind == failure.Job:
			u.count.LastSuccess = o.At
		default:
			u.count.Deploy = failure.Failure{}
		}
	}
	for _, o := range sample(v, failures) {
		u := bySubject[subjectOf(o.Failure)]
		u.records = append(u.records, o)
	}
	return updates
}

func count(c *state.FailureCount, o *observation) {
	c.Last = o.Failure
	c.Last.Logs = ""
	switch o.Kind {
	case failure.Job:
		c.Totals.FailedRuns++
		if o.task != nil && failed(o.task) {
			return // the hour has counted that task
		}
	case failure.Deploy:
		c.Totals.FailedDeploys++
		c.Deploy = c.Last
	case failure.OOM:
		c.Totals.OOMKills++
		if o.survived {
			c.Totals.OOMKills += o.earlier
			break
		}
		fallthrough
	default:
		c.Totals.Restarts += 1 + o.earlier
	}
	c.Hours = slices.DeleteFunc(c.Hours, func(h state.FailureHour) bool { return !h.InLastDay(o.At) })
	if hour := o.At.Truncate(time.Hour); len(c.Hours) == 0 || hour.After(c.Hours[len(c.Hours)-1].Start) {
		c.Hours = append(c.Hours, state.FailureHour{Start: hour})
	}
	c.Hours[len(c.Hours)-1].Count += 1 + o.earlier

	if o.isCrash {
		countCrash(c, o)
	}
}

// countCrash keeps the crashes of one revision, so that those of a bad release do not count against its repair or rollback.
func countCrash(c *state.FailureCount, o *observation) {
	if c.CrashedRevision != o.Revision {
		c.Crashes = nil
		c.CrashedRevision = o.Revision
	}
	n := len(c.Crashes)
	if n == 0 || o.At.Sub(c.Crashes[n-1]) >= sameIncident {
		c.Crashes = append(c.Crashes[max(0, n+1-query.CrashingCount):], o.At)
	}
}

func groupOf(f failure.Failure) string { return subjectOf(f) + "/" + string(f.Kind) }

// sample returns the failures of a round that get a record. Groups with few records come first.
func sample(v *state.View, failures []*observation) (chosen []*observation) {
	if len(failures) == 0 {
		return nil
	}
	stored, added, rank := map[string]int{}, map[string]int{}, map[*observation]int{}
	for f := range v.Failures() {
		stored[groupOf(f.Record)]++
	}
	for _, o := range slices.Backward(failures) {
		if group := groupOf(o.Failure); added[group] < roundGroupRecords {
			added[group]++
			chosen, rank[o] = append(chosen, o), stored[group]+added[group]
		}
	}
	slices.SortStableFunc(chosen, func(a, b *observation) int { return rank[a] - rank[b] })
	return chosen[:min(len(chosen), roundRecords)]
}

// prune removes what is too old or too much. The largest groups lose their oldest records first.
func prune(v *state.View, now time.Time) (changes []state.Change) {
	records := slices.SortedStableFunc(v.Failures(), func(a, b *state.Failure) int { return b.Record.At.Compare(a.Record.At) })
	sizes, rank := map[string]int{}, map[*state.Failure]int{}
	for _, f := range records {
		group := groupOf(f.Record)
		sizes[group]++
		rank[f] = sizes[group]
	}
	slices.SortStableFunc(records, func(a, b *state.Failure) int { return rank[a] - rank[b] })
	logBytes := 0
	for i, f := range records {
		logBytes += len(f.Record.Logs)
		isExcess := i >= maxRecords || rank[f] > maxGroupRecords || logBytes > maxStoredLogBytes
		if isExcess || now.Sub(f.Record.At) >= retention {
			changes = append(changes, state.Delete(state.KindFailure, f.Key()))
		}
	}
	removed := slices.DeleteFunc(slices.Collect(v.FailureCounts()), func(c *state.FailureCount) bool {
		return v.Service(c.Subject) != nil || c.Last.ServiceID == "" && v.Stack(c.Last.Stack) != nil
	})
	slices.SortStableFunc(removed, func(a, b *state.FailureCount) int { return b.UpdatedAt.Compare(a.UpdatedAt) })
	for i, c := range removed {
		if i >= maxRemovedCounts || now.Sub(c.UpdatedAt) >= retention {
			changes = append(changes, state.Delete(state.KindFailureCount, c.Subject))
		}
	}
	return changes
}
