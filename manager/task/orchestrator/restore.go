package orchestrator

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

const (
	// reportWait is how long after a restore the nodes that are not down yet may take to report their tasks.
	reportWait = time.Minute
	// reportPoll is how often a service that waits for such reports is planned again.
	reportPoll = 500 * time.Millisecond
)

// awaitsReports reports whether a node may still add running tasks to a restored service. Until then, a slot that seems empty may not be.
func (p *planner) awaitsReports() bool {
	c := p.view.Cluster()
	if c == nil || p.now.After(c.RestoredAt.Add(reportWait)) || !p.svc.CreatedAt.Before(c.RestoredAt) {
		return false
	}
	for n := range p.view.Nodes() {
		if n.AwaitsTasks && n.Status.State != swarm.NodeStateDown {
			p.wake(p.now.Add(reportPoll))
			return true
		}
	}
	return false
}

// dropSuperseded stops the tasks of the backup that have ended or are lost, where an outdated task has taken
// their place. They have the service's spec, so the slot would keep them instead.
func (p *planner) dropSuperseded(s *slot) {
	serves := func(t *state.Task) bool { return t.Outdated && wanted(t) && p.live(t) }
	if !slices.ContainsFunc(s.tasks, serves) {
		return
	}
	for _, t := range slices.Clone(s.tasks) {
		if t.CreatedAt.Before(p.view.Cluster().RestoredAt) && !p.live(t) {
			p.desire(s, t, taskstate.Shutdown)
		}
	}
}

// replaceAdopted rolls the outdated tasks of the active set of a canary or blue-green update. The service's update
// status belongs to that update, so this one stores none. After a failure, the remaining tasks keep serving.
func (p *planner) replaceAdopted(slots []*slot) {
	isAdopted := func(t *state.Task) bool { return t.Outdated && wanted(t) }
	if !slices.ContainsFunc(slots, func(s *slot) bool { return slices.ContainsFunc(s.tasks, isAdopted) }) {
		return
	}
	set := p.svc
	updating := *set
	updating.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating, StartedAt: new(p.view.Cluster().RestoredAt)}
	p.svc = &updating
	p.replace(slots, update.Next(p.svc, p.survey(slots), p.now))
	p.svc = set
}

// awaitsVolumeReports reports whether the slot has an outdated task whose replacement could not start yet,
// because nodes have not reported their volumes since the restore.
func (p *planner) awaitsVolumeReports(s *slot) bool {
	hasVolumes := func(t *state.Task) bool { return t.Outdated && wanted(t) && len(t.Volumes) > 0 }
	if !slices.ContainsFunc(s.tasks, hasVolumes) || !p.view.AwaitsNodes() {
		return false
	}
	p.wake(p.now.Add(4 * reportPoll))
	return true
}
