package orchestrator

import (
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/binding"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// touched adds the services that a change may concern to ids.
func touched(v *state.View, events []state.Event, ids map[string]bool) {
	globals := false
	disks := false
	for _, e := range events {
		dependents(v, e, ids)
		volumeUsers(v, e, ids)
		switch o := e.Object().(type) {
		case *state.Service:
			ids[o.ID] = true
		case *state.Job:
			ids[o.ServiceID] = true
		case *state.Verdict:
			ids[o.ServiceID] = true
		case *state.JobRun:
			ids[o.ServiceID] = true
		case *state.Task:
			if taskMatters(v, e) {
				ids[o.ServiceID] = true
			}
		case *state.Disk:
			disks = true
		case *state.Node:
			if !nodeMatters(e) {
				continue
			}
			globals = true
			for t := range v.TasksOfNode(o.ID) {
				ids[t.ServiceID] = true
			}
		}
	}
	if globals || disks {
		drivers(v, ids)
	}
	if !globals {
		return
	}
	sparedServices(v, ids)
	for s := range v.Services() {
		if isGlobal(s) {
			ids[s.ID] = true
		}
	}
}

// sparedServices adds the services on a node in maintenance. Whether their tasks stay depends on the other nodes.
func sparedServices(v *state.View, ids map[string]bool) {
	for n := range v.Nodes() {
		if n.Maintenance == "" {
			continue
		}
		for t := range v.TasksOfNode(n.ID) {
			ids[t.ServiceID] = true
		}
	}
}

// everything adds all services, and those that are gone but have tasks left.
func everything(v *state.View, ids map[string]bool) {
	for s := range v.Services() {
		ids[s.ID] = true
	}
	for t := range v.Tasks() {
		ids[t.ServiceID] = true
	}
}

// taskMatters leaves out the steps of a task's start. Its end calls for a
// decision; that it runs does so in an update, and where an old task may be
// waiting for it (start-first).
func taskMatters(v *state.View, e state.Event) bool {
	if e.New == nil {
		return true
	}
	if e.Old == nil {
		return false // made by this loop
	}
	before, after := e.Old.(*state.Task), e.New.(*state.Task)
	if before.MoveTo != after.MoveTo && after.MoveTo != "" {
		return true
	}
	if after.MissedPortCheck() || endsWait(v, before, after) || placesReserve(v, before, after) {
		return true
	}
	if before.Status.State == after.Status.State {
		if before.Status.Available() != after.Status.Available() {
			return true
		}
		if after.Moves != "" && before.Status.Err != after.Status.Err {
			return true // it may be that the better place is none
		}
		if binding.AwaitsRelease(after) || after.Status.State == taskstate.Pending && hasBudget(v.Service(after.ServiceID)) {
			return true
		}
		// Without an address, it may be that its predecessor has to give its up.
		return after.Status.State == taskstate.New && after.Desired == taskstate.Ready && before.Status.Err != after.Status.Err
	}
	switch {
	case after.Status.State == taskstate.Ready && after.Desired == taskstate.Ready:
		return true // what it replaces may stop
	case after.Status.State != taskstate.Running:
		return after.Status.State.Terminal()
	}
	s := v.Service(after.ServiceID)
	return s != nil && (s.Scheduling != nil || s.Rollout.TwoSets() || s.UpdateStatus != nil && s.UpdateStatus.CompletedAt == nil ||
		update.Config(s).Order == swarm.UpdateOrderStartFirst || update.PrefersOverlap(v, s) || after.Moves != "" || giving(v, after) ||
		!s.RebalanceAsked.IsZero() || v.RebalanceOf(s) == state.RebalanceAuto) // a move waits until all tasks run
}

func hasBudget(s *state.Service) bool {
	return s != nil && s.Scheduling != nil && s.Scheduling.Disruption != nil
}

// giving reports whether another task of the slot is on a node that is drained
// so that it waits for this one.
func giving(v *state.View, t *state.Task) bool {
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if n := v.Node(o.NodeID); o.ID != t.ID && wanted(o) && n != nil && n.StartFirst {
			return true
		}
	}
	return false
}

// nodeMatters leaves out what no decision here depends on.
func nodeMatters(e state.Event) bool {
	if e.Old == nil || e.New == nil {
		return true
	}
	a, b := e.Old.(*state.Node), e.New.(*state.Node)
	fa, fb := a.Facts(), b.Facts()
	return a.Status.State != b.Status.State || a.Spec.Availability != b.Spec.Availability || a.StartFirst != b.StartFirst ||
		!slices.Equal(a.Taints, b.Taints) || a.Maintenance != b.Maintenance ||
		fa.Hostname != fb.Hostname || fa.IP != fb.IP || fa.Role != fb.Role || fa.OS != fb.OS || fa.Arch != fb.Arch ||
		!maps.Equal(fa.NodeLabels, fb.NodeLabels) || !maps.Equal(fa.EngineLabels, fb.EngineLabels)
}
