package promoter

import (
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/task/orchestrator/depend"
	"shoal/raftstore/state"
)

// isExcused reports whether something other than the new version can explain its failures.
func (c *evaluation) isExcused() bool { return c.awaitsPeer() || c.hasOutsideCause() }

// hasOutsideCause reports whether the old version fails too, although its deploy has changed nothing that it needs.
// Until that has been asked, it may.
func (c *evaluation) hasOutsideCause() bool {
	isUnknown := c.observed.oldAskedAt.IsZero() && hasRejectedTask(c.view, c.service) && newestReady(c.view, c.service, false) != nil
	if !c.observed.oldFails && !isUnknown {
		return false
	}
	own := c.view.Revision(c.service.ID, c.service.Trial.Revision)
	for peer := range c.view.ServicesOfStack(c.service.Spec.Labels[stackspec.Label]) {
		r := c.view.Revision(peer.ID, peer.Revision)
		changesTogether := own != nil && r != nil && r.CreatedAt.Equal(own.CreatedAt)
		if peer.ID != c.service.ID && changesTogether && c.mayNeed(peer) && !c.isWorker(peer) {
			return false
		}
	}
	return true
}

// isWorker reports whether a peer has the service's image, and neither a route nor the task of a migration.
func (c *evaluation) isWorker(peer *state.Service) bool {
	isMigration := converge.IsJob(&peer.Spec) || c.view.IsSetup(peer)
	return !isMigration && !peer.Routed() && c.view.SameImage(peer, c.service)
}

// awaitsPeer reports whether another service of the stack, such as a database or a migration, may explain the errors.
func (c *evaluation) awaitsPeer() bool {
	for peer := range c.view.ServicesOfStack(c.service.Spec.Labels[stackspec.Label]) {
		if peer.ID == c.service.ID || !c.mayNeed(peer) {
			continue
		}
		for t := range c.view.TasksOfService(peer.ID) {
			if c.isStartingUp(t) {
				return true
			}
		}
	}
	return false
}

// mayNeed is false for scheduled work, and for a queue worker, which has the service's own image and no route.
func (c *evaluation) mayNeed(peer *state.Service) bool {
	if c.view.JobPolicy(peer).Scheduled() || converge.Periodic(&peer.Spec) {
		return false
	}
	isDependency := slices.ContainsFunc(c.service.DependsOn, func(d api.Dependency) bool { return strings.EqualFold(d.Service, peer.Spec.Name) })
	runsOnce := converge.IsJob(&peer.Spec) || converge.RunsOnce(&peer.Spec)
	return isDependency || runsOnce || peer.Routed() || !c.view.SameImage(peer, c.service)
}

// isStartingUp is false for a task that is failing itself, or waits for another service.
func (c *evaluation) isStartingUp(t *state.Task) bool {
	response := assignment.Response(t.Status.Response)
	isFailing := t.Restarts.Quick > 1 || (response != 0 && !response.MayBeStarting())
	if wait, _ := depend.Of(c.view, t, c.now); wait != nil || isFailing || c.view.NodeGone(t.NodeID) {
		return false
	}
	switch {
	case t.Status.State == taskstate.Complete:
		return c.now.Sub(t.ChangedAt()) < errorTime
	case t.Status.Available() && t.JobIteration == nil: // without a health check, it may still need a while
		return c.now.Sub(t.ChangedAt()) < slowTime
	}
	return t.Desired <= taskstate.Complete && !t.Status.State.Terminal() && c.now.Sub(t.CreatedAt) < ingress.DefaultPortCheck
}
