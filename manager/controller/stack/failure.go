package stack

import (
	"context"
	"sync"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/remote/failurelog"
	"shoal/raftstore/state"
)

// failures holds the output of the task that failed each stack's last deploy or rollback. It is read before
// a rollback removes the task, and stays in the leader's memory. The failure history stores it.
type failures struct {
	tail    controller.Tail
	readers sync.WaitGroup

	mu      sync.Mutex
	byStack map[string]*failure
}

type failure struct {
	since    time.Time           // identifies the deploy
	revision uint64              // that the stack has after the failure
	logs     *stackspec.TaskLogs // nil while they are being read
}

// collect starts to read the logs of a deploy that has failed, and reports whether out
// can be applied. It does not block.
func (f *failures) collect(ctx context.Context, v *state.View, name string, out outcome) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s, known := v.Stack(name), f.byStack[name]
	if out.atFault == nil || f.tail == nil {
		if s == nil || out.failed {
			delete(f.byStack, name)
		}
		return true
	}
	if known != nil && known.since.Equal(s.Since) {
		known.revision = revisionAfter(s, out.changes)
		return known.logs != nil
	}
	known = &failure{since: s.Since}
	f.byStack[name] = known
	f.readers.Go(func() {
		text := failurelog.Read(ctx, f.tail, v, out.atFault)
		f.mu.Lock()
		defer f.mu.Unlock()
		known.logs = &stackspec.TaskLogs{TaskID: out.atFault.ID, Service: v.Service(out.atFault.ServiceID).Spec.Name, Text: text}
	})
	return false
}

func revisionAfter(s *state.Stack, changes []state.Change) uint64 {
	for _, change := range changes {
		if next, ok := change.Object().(*state.Stack); ok {
			s = next
		}
	}
	return s.Revision
}

// reset ends a term. Under another leader, a stack may fail again at the same revision.
func (f *failures) reset() {
	f.readers.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.byStack)
}

// FailureLogs returns the output of the failure that has led to a stack's phase and revision, or nil.
func (f *Follower) FailureLogs(s *stackspec.Stack) *stackspec.TaskLogs {
	f.failures.mu.Lock()
	defer f.failures.mu.Unlock()
	followsFailure := s.Phase == stackspec.Failed || s.Phase == stackspec.RollingBack || s.Phase == stackspec.RolledBack
	if known := f.failures.byStack[s.Name]; known != nil && followsFailure && known.revision == s.Revision {
		return known.logs
	}
	return nil
}
