package query

import (
	"fmt"
	"strings"

	"shoal/core/assignment"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// portConflicts describes the conflicts to the users of a service.
type portConflicts assignment.PortConflicts

// FindPortConflicts collects the port conflicts that nodes report.
func FindPortConflicts(v *state.View) portConflicts {
	found := assignment.PortConflicts{}
	for n := range v.Nodes() {
		found.Add(HostnameOf(v, n.ID), &n.Description, n.Status.State)
	}
	return portConflicts(found)
}

// Describe returns the conflicts of a service, or "" if it has none.
func (c portConflicts) Describe(s *state.Service) string {
	if s == nil || len(c) == 0 {
		return ""
	}
	var lines []string
	for _, p := range s.Endpoint.Ports {
		if nodes := assignment.PortConflicts(c).Nodes(p); len(nodes) > 0 {
			lines = append(lines, fmt.Sprintf("port %d/%s is in use by a host program on %s and is not published there", p.PublishedPort, p.Protocol, strings.Join(Bounded(nodes), ", ")))
		}
	}
	return strings.Join(lines, "; ")
}

// statusError returns the error of a task. For a running task without one, it
// returns why it is not ready or the port conflicts of its service, which service ps then shows.
func (j *taskJoin) statusError(t *state.Task) string {
	if t.Status.State == taskstate.Running {
		if cause := notReady(j.view, j.view.Service(t.ServiceID), t); cause != "" {
			return converge.NotReadyPrefix + cause
		}
	}
	if t.Status.Err != "" || t.Status.State != taskstate.Running || len(t.Status.Addrs) == 0 {
		return t.Status.Err
	}
	if j.conflicts == nil {
		j.conflicts = FindPortConflicts(j.view)
	}
	return j.conflicts.Describe(j.view.Service(t.ServiceID))
}

// Bounded keeps what a person reads of a long list.
func Bounded(lines []string) []string {
	const most = 20
	if len(lines) > most {
		return append(lines[:most:most], fmt.Sprintf("and %d more", len(lines)-most))
	}
	return append([]string{}, lines...) // never null
}
