package pages

import (
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/api/notify"
	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// tone is the CSS class that colors a state.
type tone string

const (
	good    tone = "good"
	busy    tone = "busy"
	warning tone = "warn"
	bad     tone = "bad"
	neutral tone = "neutral"
)

// badge is a state in a word or two.
type badge struct {
	Text string
	Tone tone
}

// NeedsAttention reports whether the state is a failure or a warning.
func (b badge) NeedsAttention() bool { return b.Tone == bad || b.Tone == warning }

func problemBadge(p api.Problem) badge {
	if p.Severity == notify.Critical {
		return badge{p.State, bad}
	}
	if !p.IsFault() {
		return badge{p.State, neutral}
	}
	return badge{p.State, warning}
}

// withProblem returns the badge of an object. Only a listed problem makes it a failure or
// a warning: any other state may pass, as during a deploy.
func withProblem(state badge, p *api.Problem) badge {
	switch {
	case p != nil:
		return problemBadge(*p)
	case state.NeedsAttention():
		return badge{state.Text, busy}
	}
	return state
}

// stackBadge keeps the outcome of a deploy, unless that looks better than the stack is.
func stackBadge(outcome string, problems problemList) badge {
	b := badgeOf(outcome)
	if worst := problems.Worst(); worst != nil && b.Tone == good {
		return problemBadge(*worst)
	}
	return b
}

func serviceBadge(s overview.Service) badge { return withProblem(serviceState(s), s.Problem) }
func nodeBadge(n overview.Node) badge       { return withProblem(nodeState(n), n.Problem) }
func volumeBadge(v volumeRow) badge         { return withProblem(volumeState(v), v.Problem) }

// badgeOf colors the states of stacks, releases, steps, runs, volumes, autoscalers and
// findings, which use the same words for the same things.
func badgeOf(state string) badge {
	switch state {
	case "deployed", "succeeded", "ready", "active", "ok":
		return badge{state, good}
	case "deploying", "cloning", "removing", "running", "queued", "collecting", "stopping", "deleting", "uninstalling",
		"pending-install", "pending-upgrade", "pending-rollback":
		return badge{state, busy}
	case "rolling back", "rolled back", "missed", "limited", "warn":
		return badge{state, warning}
	case "failed", "failing", "lost", "bad":
		return badge{state, bad}
	}
	return badge{state, neutral}
}

func isJob(s overview.Service) bool { return strings.HasSuffix(s.Mode, "-job") }

// lastRunFailed reports whether a job is idle after a run that failed.
func lastRunFailed(s overview.Service) bool { return s.Converged && s.LastRun.State == jobspec.Failed }

func serviceState(s overview.Service) badge {
	switch {
	case s.UpdateState == swarm.UpdateStateRollbackStarted:
		return badge{"rolling back", busy}
	case s.Failed:
		return badge{"failed", bad}
	case lastRunFailed(s):
		return badge{"last run failed", bad}
	case isJob(s) && s.Converged:
		return badge{"idle", neutral}
	case isJob(s):
		return badge{"running", busy}
	case s.Rollout.NeedsPromotion():
		return badge{"needs promotion", warning}
	case s.UpdateState == swarm.UpdateStateUpdating:
		return badge{"updating", busy}
	}
	return progressBadge(s.Progress)
}

func progressBadge(p stackspec.Progress) badge {
	switch {
	case p.Failed:
		return badge{"failed", bad}
	case p.Sleeping:
		return badge{"sleeping", neutral}
	case p.Stopped, p.Converged && p.Desired == 0:
		return badge{"stopped", neutral}
	case p.Converged && p.Running == 0:
		return badge{"complete", neutral}
	case p.Converged:
		return badge{"running", good}
	case p.Running < p.Desired:
		return badge{"converging", warning}
	}
	return badge{"verifying", busy}
}

// wanted reports whether a task is meant to run, now or after its restart delay.
func wanted(t overview.Task) bool {
	return t.DesiredState != swarm.TaskStateShutdown && t.DesiredState != swarm.TaskStateRemove
}

func taskBadge(t overview.Task) badge {
	state := string(t.State)
	switch t.State { //nolint:exhaustive // the remaining states precede running
	case swarm.TaskStateFailed, swarm.TaskStateRejected:
		return badge{state, bad}
	case swarm.TaskStateComplete, swarm.TaskStateShutdown, swarm.TaskStateOrphaned, swarm.TaskStateRemove:
		return badge{state, neutral}
	}
	switch {
	case t.NodeDown:
		return nodeIsDown(t.Node)
	case !wanted(t):
		return badge{"stopping", neutral}
	case t.State == swarm.TaskStateRunning && t.Err != "":
		return badge{"not ready", warning}
	case t.State == swarm.TaskStateRunning:
		return badge{state, good}
	case t.Err != "":
		return badge{state, warning}
	}
	return badge{state, busy}
}

func nodeState(n overview.Node) badge {
	switch {
	case n.State == swarm.NodeStateDown:
		return badge{"down", bad}
	case n.ManagerStatus != nil && n.ManagerStatus.Reachability == swarm.ReachabilityUnreachable:
		return badge{"unreachable", warning}
	case n.State != swarm.NodeStateReady:
		return badge{string(n.State), warning}
	case n.Availability == swarm.NodeAvailabilityDrain && n.Tasks > 0:
		return badge{"draining", busy}
	case n.Availability == swarm.NodeAvailabilityDrain:
		return badge{"drained", neutral}
	case n.Availability == swarm.NodeAvailabilityPause:
		return badge{"paused", neutral}
	}
	return badge{"ready", good}
}

// nodeIsDown is the state of a task or volume whose node is down.
func nodeIsDown(node string) badge { return badge{"unavailable: " + node + " is down", warning} }

func volumeState(v volumeRow) badge {
	if v.NodeDown && v.Phase == volumespec.Ready {
		return nodeIsDown(v.Node)
	}
	b := badgeOf(string(v.Phase))
	if v.Message != "" && b.Tone != bad {
		b.Tone = warning
	}
	return b
}
