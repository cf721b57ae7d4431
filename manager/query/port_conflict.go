package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/assignment"
	"shoal/api/converge"
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

// portConflicts maps a published port, as "tcp/22", to the nodes on which a host
// program uses it.
type portConflicts map[string][]string

// FindPortConflicts collects the port conflicts that nodes report.
func FindPortConflicts(v *state.View) portConflicts {
	found := portConflicts{}
	for n := range v.Nodes() {
		if list := n.Description.Engine.Labels[assignment.PortConflictsLabel]; list != "" && n.Status.State != swarm.NodeStateDown {
			for port := range strings.SplitSeq(list, ",") {
				found[port] = append(found[port], HostnameOf(v, n.ID))
			}
		}
	}
	return found
}

// Describe returns the conflicts of a service, or "" if it has none.
func (c portConflicts) Describe(s *state.Service) string {
	if s == nil || len(c) == 0 {
		return ""
	}
	var lines []string
	for _, p := range s.Endpoint.Ports {
		nodes := slices.Sorted(slices.Values(c[fmt.Sprintf("%s/%d", p.Protocol, p.PublishedPort)]))
		if len(nodes) > 0 && p.PublishMode != swarm.PortConfigPublishModeHost {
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
