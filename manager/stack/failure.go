package stack

import (
	"context"
	"strings"
	"sync"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// failureLines is how much of a failed task's output is kept.
const failureLines = 20

// failures holds the output of the task that failed each stack's last deploy. It is read before
// a rollback removes the task, and stays in the leader's memory. The failure history stores a part of it.
type failures struct {
	tail    controller.Tail
	readers sync.WaitGroup

	mu      sync.Mutex
	byStack map[string]*failure
}

type failure struct {
	since time.Time // identifies the deploy
	why   string
	logs  *stackspec.TaskLogs // nil while they are being read
}

// collect starts to read the logs of a deploy that has failed, and reports whether out
// can be applied. It does not block.
func (f *failures) collect(ctx context.Context, v *state.View, name string, out outcome) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s, known := v.Stack(name), f.byStack[name]
	if out.failed == nil || f.tail == nil {
		if s == nil || s.Phase == stackspec.Deploying {
			delete(f.byStack, name)
		}
		return true
	}
	if known != nil && known.since.Equal(s.Since) {
		known.why = out.why
		return known.logs != nil
	}
	known = &failure{since: s.Since}
	f.byStack[name] = known
	f.readers.Go(func() {
		secrets := query.SecretValues(v, v.Revision(out.failed.ServiceID, out.failed.Revision))
		text := appspec.Mask(secrets...).Replace(f.tail.Text(ctx, out.failed, failureLines))
		f.mu.Lock()
		defer f.mu.Unlock()
		known.logs = &stackspec.TaskLogs{TaskID: out.failed.ID, Service: v.Service(out.failed.ServiceID).Spec.Name, Text: text}
	})
	return false
}

// FailureLogs returns the output that belongs to the failure in a stack's message, or nil.
func (f *Follower) FailureLogs(s *stackspec.Stack) *stackspec.TaskLogs {
	f.failures.mu.Lock()
	defer f.failures.mu.Unlock()
	if known := f.failures.byStack[s.Name]; known != nil && known.why != "" && strings.HasPrefix(s.Message, known.why) {
		return known.logs
	}
	return nil
}
