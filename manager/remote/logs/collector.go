package logs

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"shoal/api/access"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/internal/docker/dockerlog"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const (
	// atOnce is how many containers are read at a time when nothing is followed.
	atOnce = 64
	// quiet is between two looks for new tasks: below what a user notices.
	quiet = 100 * time.Millisecond
)

// selection is which tasks' logs are wanted: a stack's, a service's, or one.
type selection struct {
	stack, serviceID, taskID string
	rights                   *access.Rights // of the caller, who may not see all services of the stack
	revisions                []uint64       // of the service; empty: all
	slot                     int            // 0: all
	taskPrefix               string
	tty                      bool // the answer is not framed
}

func (s selection) tasks(v *state.View) iter.Seq[*state.Task] {
	return func(yield func(*state.Task) bool) {
		if t := v.Task(s.taskID); t != nil {
			yield(t)
		}
		for _, id := range s.serviceIDs(v) {
			for t := range v.TasksOfService(id) {
				hasRevision := len(s.revisions) == 0 || slices.Contains(s.revisions, t.Revision)
				hasName := (s.slot == 0 || t.Slot == s.slot) && strings.HasPrefix(t.ID, s.taskPrefix)
				if hasRevision && hasName && !yield(t) {
					return
				}
			}
		}
	}
}

func (s selection) serviceIDs(v *state.View) (ids []string) {
	if s.serviceID != "" {
		return []string{s.serviceID}
	}
	if s.stack == "" {
		return nil
	}
	for service := range rbac.View(v, s.rights).ServicesOfStack(s.stack) {
		ids = append(ids, service.ID)
	}
	return ids
}

// there reports whether what was selected still exists.
func (s selection) there(v *state.View) bool {
	switch {
	case s.stack != "":
		return v.HasStack(s.stack)
	case s.serviceID != "":
		return v.Service(s.serviceID) != nil
	}
	t := v.Task(s.taskID)
	return t != nil && !t.Status.State.Terminal()
}

// collector answers one request.
type collector struct {
	Config
	options
	selection

	out     *output
	records *records        // instead of out
	seen    map[string]bool // tasks whose logs are read, or were

	mu      sync.Mutex
	missing []string // why something is not there, once each
}

// run returns when all is read, when nothing more can come, or when ctx or the
// client ends.
func (c *collector) run(ctx context.Context) error {
	if c.follow && !c.end.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.end)
		defer cancel()
	}
	g, ctx := errgroup.WithContext(ctx)
	slots := semaphore.NewWeighted(atOnce)
	var err error
	for fresh := false; ; fresh = true {
		changed := c.Store.Changed() // taken before the read, so no task is missed
		v := c.Store.View()
		for t := range c.tasks(v) {
			if c.seen[t.ID] || !c.ready(v, t) {
				continue
			}
			c.seen[t.ID] = true
			g.Go(func() error { return c.read(ctx, slots, t, fresh) })
		}
		if !c.follow || !c.there(v) {
			break
		}
		if err = backoff.Pause(ctx, quiet); err != nil {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	if failed := g.Wait(); failed != nil { // the reason why ctx has ended
		return failed
	}
	if err != nil || c.records != nil {
		return err
	}
	return c.sayMissing()
}

// ready reports whether there is something to read of a task, as far as is
// known. Those that will never have anything are told of.
func (c *collector) ready(v *state.View, t *state.Task) bool {
	switch {
	case t.NodeID == "":
		if !c.follow && c.taskID != "" {
			c.note(fmt.Sprintf("task %s has not been scheduled", t.ID))
		}
		return false
	case t.Status.ContainerID == "":
		return false
	case t.Status.State < taskstate.Starting: // its log would end before it begins
		return false
	}
	return v.Node(t.NodeID) != nil // else the container is gone
}

// note remembers why something is missing.
func (c *collector) note(why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.missing, why) {
		c.missing = append(c.missing, why)
	}
}

// sayMissing ends an answer that is not whole as Swarm does: clients report it
// and fail.
func (c *collector) sayMissing() error {
	if len(c.missing) == 0 {
		return c.out.flush()
	}
	f := form{framed: c.out.framed}
	text := "Error grabbing logs: rpc error: code = Unknown desc = warning: incomplete log stream. some logs could not be retrieved for the following reasons: " +
		strings.Join(c.missing, ", ") + "\n"
	return c.out.write(f.append(nil, dockerlog.Message{Stream: dockerlog.SystemError, Text: []byte(text)}), false)
}
