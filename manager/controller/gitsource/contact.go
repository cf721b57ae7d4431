package gitsource

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"shoal/api/gitspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const (
	// contactPeriod is well above the time between two requests of a task.
	contactPeriod = 15 * time.Second
	// contactTimeout outlasts a restart of the task's daemon, and its replacement on another node.
	contactTimeout = 2 * time.Minute
	// importTime is added while a node creates the image of the task.
	importTime = 3 * time.Minute
)

// Contacts records when the task of each source has last asked the leader for its status.
// The zero value is ready for use, and nil takes every task to be in contact.
type Contacts struct {
	mu           sync.Mutex
	leadingSince time.Time
	last         map[string]contact // by credential ID; nil unless this manager leads
}

type contact struct{ at, polledAt time.Time }

// Run keeps the records of one term.
func (c *Contacts) Run(ctx context.Context) error {
	c.reset(map[string]contact{})
	defer c.reset(nil)
	<-ctx.Done()
	return ctx.Err()
}

func (c *Contacts) reset(last map[string]contact) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leadingSince = time.Now()
	c.last = last
}

// Record notes a request for a source, if it comes from its task.
func (c *Contacts) Record(v *state.View, s *state.GitSource, credentialID string, polledAt time.Time) {
	if c == nil || credentialID != s.CredentialID {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		return
	}
	if _, isKnown := c.last[credentialID]; !isKnown {
		maps.DeleteFunc(c.last, func(id string, _ contact) bool { return v.Whole().Credential(id) == nil })
	}
	c.last[credentialID] = contact{at: time.Now(), polledAt: cmp.Or(polledAt, c.last[credentialID].polledAt)}
}

func (c *Contacts) polledAt(s *state.GitSource) time.Time {
	if c == nil {
		return time.Time{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last[s.CredentialID].polledAt
}

// Absence returns nil if the task of a source is in contact.
func (c *Contacts) Absence(v *state.View, s *state.GitSource) *gitspec.Absence {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.last[s.CredentialID].at
	if time.Since(last) < contactPeriod {
		return nil
	}
	absence := &gitspec.Absence{Task: "not created"}
	timeout := contactTimeout
	if t := newestTask(v.Whole(), s); t != nil {
		absence.Task = t.Status.State.String()
		if t.Status.Err != "" {
			absence.Task += ": " + t.Status.Err
		}
		if t.Status.State == taskstate.Preparing {
			timeout += importTime
		}
	}
	elapsed := min(time.Since(cmp.Or(last, c.leadingSince)), time.Since(s.CreatedAt))
	absence.Overdue = c.last != nil && elapsed > timeout
	return absence
}

// Annotate adds the last poll and the absence of its task to a presented source.
func (c *Contacts) Annotate(v *state.View, s *state.GitSource, out gitspec.Source) gitspec.Source {
	out.PolledAt = c.polledAt(s)
	out.Absence = c.Absence(v, s)
	isOverdue := out.Absence != nil && out.Absence.Overdue
	if isOverdue && FaultOf(v.Whole(), s) == nil {
		out.Failure = gitspec.Failure{Error: AbsenceFault(v.Whole(), s, out.Absence).String()}
	}
	return out
}

// AbsenceFault describes a task that is overdue. v must not be filtered.
func AbsenceFault(v *state.View, s *state.GitSource, absence *gitspec.Absence) *Fault {
	fault := &Fault{
		Cause: fmt.Sprintf("the task of the Git source (%s) has not contacted the managers for over %.0f minutes", absence.Task, contactTimeout.Minutes()),
		Fix:   "shoal why " + s.ServiceName,
	}
	if t := newestTask(v, s); t != nil && t.Status.State == taskstate.Running {
		fault.Fix = fmt.Sprintf("shoal service logs --tail 5 %s; shoal service restart %[1]s", s.ServiceName)
	}
	return fault
}

func newestTask(v *state.View, s *state.GitSource) (newest *state.Task) {
	service := serviceOf(v, s)
	if service == nil {
		return nil
	}
	for t := range v.TasksOfService(service.ID) {
		if newest == nil || t.CreatedAt.After(newest.CreatedAt) {
			newest = t
		}
	}
	return newest
}
