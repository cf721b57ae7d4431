package logs

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// subject is a query resolved for one caller.
type subject struct {
	selection
	// removed selects the logs of tasks that the cluster no longer lists.
	removed   []tasklog.Selector
	createdAt time.Time // no selected task is older; zero: unknown
	since     time.Time // earlier lines are of other tasks
	// isGone means that only saved logs can tell whether there was such a service or stack.
	isGone bool
}

// resolver finds subjects in the view of a caller.
type resolver struct {
	v      *state.View
	rights *access.Rights // nil: unrestricted
}

// isAdmin reports whether the caller may read the logs of removed stacks. Their names can be reused by other teams.
func (r resolver) isAdmin() bool { return r.rights == nil || r.rights.Unrestricted() }

// readsRuns reports whether the caller could have started the runs of a stack.
func (r resolver) readsRuns(stack string) bool { return r.rights == nil || r.rights.CanDeploy(stack) }

func (r resolver) resolve(q tasklog.Query) (subject, error) {
	switch {
	case q.Task != "":
		return r.task(q)
	case q.Stack != "":
		return r.stack(q)
	}
	name, task, hasSlot := strings.Cut(q.Service, ".")
	slotText, taskPrefix, _ := strings.Cut(task, ".")
	slot, _ := strconv.Atoi(slotText) // a global service has the ID of a node there
	if hasSlot && slot <= 0 && taskPrefix == "" {
		return subject{}, apierr.NotFound("service", q.Service)
	}
	q.Service = name
	found, err := r.service(q)
	found.slot = max(slot, 0)
	found.taskPrefix = taskPrefix
	return found, err
}

func (r resolver) task(q tasklog.Query) (subject, error) {
	t, err := query.FindTask(r.v, q.Task)
	if errdefs.IsNotFound(err) && q.Searches() {
		gone := subject{taskPrefix: q.Task, removed: r.formerServices("", r.v.Stacks()), isGone: true}
		if len(gone.removed) > 0 {
			return gone, nil
		}
	}
	if err != nil {
		return subject{}, err
	}
	return subject{taskID: t.ID}, nil
}

func (r resolver) service(q tasklog.Query) (subject, error) {
	s, err := query.FindService(r.v, q.Service)
	if errdefs.IsNotFound(err) && q.Searches() {
		gone := subject{removed: r.formerServices(q.Service, r.v.Stacks()), isGone: true}
		if len(gone.removed) > 0 {
			return gone, nil
		}
	}
	if err != nil {
		return subject{}, err
	}
	found := subject{serviceID: s.ID, createdAt: s.CreatedAt}
	number := query.RevisionInStack(r.v.Whole(), s, q.Revision)
	if number > s.Revision {
		return found, apierr.Invalid("service %[1]s has no revision %[2]d; 'shoal service history %[1]s' lists them", s.Spec.Name, q.Revision)
	}
	found.revisions = r.sameTasks(s, number)
	found.since = r.renumberedAt(s, found.revisions)
	if q.Searches() {
		found.removed = append(found.removed, r.selector(s))
	}
	if q.Searches() && q.Revision == 0 { // those of a former service have the same numbers
		found.removed = append(found.removed, r.formerServices(s.Spec.Name, r.stackOf(s))...)
	}
	return found, nil
}

func (r resolver) selector(s *state.Service) tasklog.Selector {
	return tasklog.Selector{ServiceID: s.ID, Runs: r.readsRuns(s.Spec.Labels[stackspec.Label])}
}

func (r resolver) stackOf(s *state.Service) iter.Seq[*state.Stack] {
	return func(yield func(*state.Stack) bool) {
		if stack := r.v.Stack(s.Spec.Labels[stackspec.Label]); stack != nil {
			yield(stack)
		}
	}
}

// formerServices selects the services that had a name in one of the stacks, or for an admin anywhere. "" is any name.
func (r resolver) formerServices(name string, stacks iter.Seq[*state.Stack]) (selectors []tasklog.Selector) {
	if r.isAdmin() {
		return []tasklog.Selector{{Service: name, Runs: true}}
	}
	for stack := range stacks {
		selector := r.stackSelector(stack)
		selector.Service = name
		selectors = append(selectors, selector)
	}
	return selectors
}

func (r resolver) stackSelector(stack *state.Stack) tasklog.Selector {
	return tasklog.Selector{Stack: stack.Name, StackCreatedAt: stack.CreatedAt, Runs: r.readsRuns(stack.Name)}
}

func (r resolver) stack(q tasklog.Query) (subject, error) {
	found := subject{stack: q.Stack, rights: r.rights, isGone: !r.v.HasStack(q.Stack)}
	if found.isGone && (!q.Searches() || !r.isAdmin()) {
		return found, errdefs.ErrNotFound.WithMessage("nothing found in stack: " + q.Stack)
	}
	if !q.Searches() {
		return found, nil
	}
	var created []time.Time
	for s := range r.v.ServicesOfStack(q.Stack) {
		found.removed = append(found.removed, r.selector(s))
		created = append(created, s.CreatedAt)
	}
	if stack := r.v.Stack(q.Stack); stack != nil {
		found.removed = append(found.removed, r.stackSelector(stack))
		created = append(created, stack.CreatedAt)
	}
	if r.isAdmin() {
		found.removed = append(found.removed, tasklog.Selector{Stack: q.Stack, Runs: true})
	}
	if len(created) > 0 {
		found.createdAt = slices.MinFunc(created, time.Time.Compare)
	}
	return found, nil
}

// renumberedAt returns when the first of some revisions was created, if that was after a restore. The revisions that
// the restore has undone had the same numbers.
func (r resolver) renumberedAt(s *state.Service, numbers []uint64) time.Time {
	if len(numbers) == 0 {
		return time.Time{}
	}
	restoredAt := query.Deref(r.v.Whole().Cluster()).RestoredAt
	createdAt := query.Deref(r.v.Whole().Revision(s.ID, slices.Min(numbers))).CreatedAt
	if s.CreatedAt.Before(restoredAt) && createdAt.After(restoredAt) {
		return createdAt
	}
	return time.Time{}
}

// sameTasks returns a revision with those next to it whose tasks are the same, as after scaling.
func (r resolver) sameTasks(s *state.Service, number uint64) []uint64 {
	if number == 0 {
		return nil
	}
	all := slices.Collect(r.v.Whole().Revisions(s.ID))
	at := slices.IndexFunc(all, func(other *state.Revision) bool { return other.Number == number })
	numbers := []uint64{number}
	if at < 0 {
		return numbers
	}
	isSame := func(i int) bool { return all[i].DifferenceTo(&all[at].Spec, all[at].Run) != state.Differs }
	for i := at - 1; i >= 0 && isSame(i); i-- {
		numbers = append(numbers, all[i].Number)
	}
	for i := at + 1; i < len(all) && isSame(i); i++ {
		numbers = append(numbers, all[i].Number)
	}
	return numbers
}
