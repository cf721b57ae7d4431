package cron

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/jobspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// finishRuns records the results of running runs.
func (p *planner) finishRuns() {
	for _, r := range p.in(jobspec.Running) {
		switch done, failed, lost := p.progress(r); {
		case failed != nil:
			message := "a task lost its node, and the restart policy does not restart it"
			if failed.NodeID != "" {
				message = p.incompleteOn(failed.NodeID) + ", and the restart policy does not restart it"
			}
			if exited(failed) {
				message = cmp.Or(failed.Status.Err, "a task failed")
			}
			if code := failed.Status.ExitCode; code != 0 {
				r.Status.ExitCode = &code
			}
			p.finish(r, jobspec.Failed, message)
		case done && len(lost) > 0:
			p.finish(r, jobspec.Failed, p.incompleteOn(lost...))
		case done:
			r.Status.ExitCode = new(0)
			p.finish(r, jobspec.Succeeded, "")
		case r.Deadline > 0 && p.reached(r.Status.StartedAt.Add(r.Deadline)):
			p.finish(r, jobspec.Failed, fmt.Sprintf("deadline of %v exceeded", r.Deadline))
		}
	}
}

// incompleteOn names the nodes that were lost while they had a task.
func (p *planner) incompleteOn(nodeIDs ...string) string {
	const maxNames = 10
	names := make([]string, len(nodeIDs))
	for i, id := range nodeIDs {
		names[i] = p.view.Hostname(id)
	}
	slices.Sort(names)
	if len(names) == 1 {
		return "the task on node " + names[0] + " did not complete: the node went down, was drained or is no longer eligible"
	}
	list := strings.Join(names[:min(len(names), maxNames)], ", ")
	if len(names) > maxNames {
		list += fmt.Sprintf(" and %d more", len(names)-maxNames)
	}
	return "the tasks on nodes " + list + " did not complete: the nodes went down, were drained or are no longer eligible"
}

// progress reports whether a run has nothing left to do, or returns a task that was
// not replaced. The orchestrator shuts a task down and creates its replacement in
// one update, so a slot without a wanted task has no retries left. lost are the
// nodes that left a global job before their task completed.
func (p *planner) progress(r *state.JobRun) (done bool, failed *state.Task, lost []string) {
	spec := &p.service.Spec
	if revision := p.view.Revision(r.ServiceID, r.Revision); revision != nil {
		spec = &revision.Spec
	}
	var complete, open uint64
	groups := slots(p.tasks[r.Number], spec.Mode.GlobalJob != nil)
	if count, last := failures(groups); r.SharedRetries && last != nil && count > uint64(r.Retries) { //nolint:gosec // not negative
		return false, last, nil
	}
	for _, slot := range groups {
		switch last := slot[len(slot)-1]; {
		case slices.ContainsFunc(slot, func(t *state.Task) bool { return t.Status.State == taskstate.Complete }):
			complete++
		case slices.ContainsFunc(slot, wanted):
			open++
		case exited(last) && last.Restarts.Count >= uint64(r.Retries) || r.AtMostOnce: //nolint:gosec // not negative
			return false, last, nil
		default:
			lost = append(lost, last.NodeID)
		}
	}
	if job := spec.Mode.ReplicatedJob; job != nil {
		return complete >= *cmp.Or(job.TotalCompletions, job.MaxConcurrent, new(uint64(1))), nil, nil
	}
	return (complete > 0 || len(lost) > 0) && open == 0, nil, lost
}

// failures counts the failed tasks of all slots, including deleted ones, and returns the latest.
func failures(groups [][]*state.Task) (count uint64, last *state.Task) {
	for _, slot := range groups {
		newest := slot[len(slot)-1]
		count += newest.Restarts.Count
		if exited(newest) {
			count++
		}
		for _, t := range slot {
			if exited(t) && (last == nil || t.Status.At.After(last.Status.At)) {
				last = t
			}
		}
	}
	return count, last
}

// slots groups tasks by slot or by node, and keeps their order.
func slots(tasks []*state.Task, byNode bool) (groups [][]*state.Task) {
	type key struct {
		slot int
		node string
	}
	index := map[key]int{}
	for _, t := range tasks {
		k := key{slot: t.Slot}
		if byNode {
			k.node = t.NodeID
		}
		if _, ok := index[k]; !ok {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], t)
	}
	return groups
}

func wanted(t *state.Task) bool { return t.Desired <= taskstate.Complete }

func exited(t *state.Task) bool {
	return t.Status.State == taskstate.Failed || t.Status.State == taskstate.Rejected
}
