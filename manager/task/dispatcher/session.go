package dispatcher

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/internal/text/plain"
	"shoal/internal/wakeup"
)

const (
	// sendGap is the least time between two lines of news: the first change
	// goes at once, those right behind it go together. Below what anyone notices.
	sendGap = 5 * time.Millisecond
	// patience is how much longer than a heartbeat takes workers wait for one.
	patience = 1500 * time.Millisecond
	// writeGrace is how long the last line of an ending session may take.
	writeGrace = time.Second
	// crowd is how many nodes a manager can have before heartbeats become rarer, so that
	// it hears about as many lines a second from 4,000 as from 1,000. Nomad's servers
	// limit the rate for a whole cluster, too. slowest: a loss is known 3 s later then.
	crowd   = 1000
	slowest = 4 * Heartbeat
)

// pace is how often each end of a session speaks where so many nodes share so many
// managers.
func pace(nodes, managers int) time.Duration {
	return min(max(Heartbeat, Heartbeat*time.Duration(nodes)/time.Duration(crowd*max(managers, 1))), slowest)
}

var errClosed = errors.New("the worker has closed the session")

// session is the line to one worker.
type session struct {
	d      *Dispatcher
	nodeID string
	role   string // by the certificate
	hello  assignment.Hello
	every  time.Duration // each end speaks so often
	// granted is the index of the leader's state when it let the session be served.
	granted uint64

	ctx    context.Context //nolint:containedctx // ends with the session
	cancel context.CancelCauseFunc
	wake   chan struct{} // 1: there is mail
	heard  atomic.Int64  // the worker's last line, nanoseconds since d.born

	told    int64          // what heard was when the leader was told; guarded by hub.mu
	mail    mail           // guarded by hub.mu
	desired swarm.NodeRole // guarded by hub.mu
	on      ids            // networks that the node is on; replaced, not changed; guarded by hub.mu

	applied atomic.Pointer[Applied] // what the worker has in effect; nil: nothing yet

	sent      map[specKey]bool // of the writer
	shelf     *shelf           // of the writer
	proxies   *proxies         // as last sent
	sentIndex uint64           // of the writer
	all       *peerList        // of the writer: those in its line, if all are
}

func (d *Dispatcher) newSession(ctx context.Context, nodeID, role string, hello assignment.Hello) *session {
	s := &session{d: d, nodeID: nodeID, role: role, hello: hello, every: d.hub.pace(), told: -1, wake: make(chan struct{}, 1), sent: map[specKey]bool{}, shelf: newShelf(hello.Values)}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.hear()
	return s
}

func (s *session) end(cause error) { s.cancel(cause) }
func (s *session) ended() bool     { return s.ctx.Err() != nil }
func (s *session) wakeUp()         { wakeup.Send(s.wake) }
func (s *session) hear()           { s.heard.Store(int64(time.Since(s.d.born))) }

// grace is how much longer than others the worker may say nothing.
func (s *session) grace() time.Duration { return s.every - Heartbeat }

// age is how long the worker has said nothing.
func (s *session) age() time.Duration {
	return time.Since(s.d.born) - time.Duration(s.heard.Load())
}

// serve speaks with the worker until the session ends, and returns why it did.
func (s *session) serve(w http.ResponseWriter, lines *bufio.Scanner) error {
	rc := http.NewResponseController(w)
	written := make(chan struct{})
	var g errgroup.Group
	g.Go(func() error {
		defer close(written)
		s.end(s.write(w, rc))
		return nil
	})
	g.Go(func() error {
		s.end(s.read(lines))
		return nil
	})
	// What blocks in a read or write is set free when the session ends.
	<-s.ctx.Done()
	cause := context.Cause(s.ctx)
	_ = rc.SetReadDeadline(time.Now()) // fails only on a connection that is gone
	grace := time.NewTimer(writeGrace)
	defer grace.Stop()
	select {
	case <-written:
	case <-grace.C:
		_ = rc.SetWriteDeadline(time.Now())
	}
	_ = g.Wait() // the goroutines return nil
	return cause
}

// read takes in the worker's lines.
func (s *session) read(lines *bufio.Scanner) error {
	var last []byte
	for lines.Scan() {
		s.hear()
		if bytes.Equal(lines.Bytes(), last) {
			continue // the worker lives, and has no news
		}
		var up assignment.Up
		if err := json.Unmarshal(lines.Bytes(), &up); err != nil {
			return fmt.Errorf("message from the worker: %w", err)
		}
		if up.Description != nil {
			s.d.outbox.describe(s.nodeID, *up.Description)
		}
		s.noteApplied(up)
		if len(up.Statuses) > 0 {
			s.d.statuses.add(s.item(up))
		} else if up.Description == nil {
			last = append(last[:0], lines.Bytes()...)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read from the worker: %w", err)
	}
	return errClosed
}

// inEffect is what the leader is to know of the worker's networks.
func (s *session) inEffect() Applied {
	if a := s.applied.Load(); a != nil {
		return *a
	}
	return Applied{NodeID: s.nodeID, Boot: s.hello.Boot}
}

// noteApplied passes on a higher index, or other busy tasks.
func (s *session) noteApplied(up assignment.Up) {
	last := s.inEffect()
	if up.Applied <= last.Index && slices.Equal(up.Busy, last.busyTasks()) {
		return
	}
	next := Applied{NodeID: s.nodeID, Boot: s.hello.Boot, Index: max(up.Applied, last.Index)}
	if len(up.Busy) > 0 {
		next.Busy = &up.Busy
	}
	s.applied.Store(&next)
	s.d.outbox.apply(next, true)
}

func (s *session) item(up assignment.Up) statusItem {
	item := statusItem{session: s, seq: up.Seq, statuses: make([]Status, len(up.Statuses))}
	for i, u := range up.Statuses {
		item.statuses[i] = Status{NodeID: s.nodeID, TaskID: u.TaskID, Status: clipped(u.Status)}
	}
	return item
}

// clipped returns a worker's status with its texts cut.
func clipped(s taskstate.Status) taskstate.Status {
	s.Message = plain.CutBytes(s.Message, maxText)
	s.Err = plain.CutBytes(s.Err, maxText)
	if s.Restart != nil {
		s.Restart = new(*s.Restart)
		s.Restart.Container = plain.CutBytes(s.Restart.Container, maxText)
		s.Restart.Err = plain.CutBytes(s.Restart.Err, maxText)
	}
	return s
}

// write sends the session's mail as it comes, and a line now and then.
func (s *session) write(w io.Writer, rc *http.ResponseController) error {
	line := s.d.hub.take(s)
	line.Welcome = &assignment.Welcome{Version: assignment.Version, ManagerID: s.d.cfg.NodeID, Heartbeat: s.every, Era: s.d.era()}
	every := Heartbeat
	if s.hello.Patient && s.grace() > 0 {
		every, line.Welcome.Silence = s.every, s.every+patience
	}
	due := time.NewTimer(assignment.UntilBeat(time.Now(), every))
	defer due.Stop()
	for {
		if line.Index == s.sentIndex {
			line.Index = 0
		} else {
			s.sentIndex = line.Index
		}
		for _, part := range split(line) {
			if err := errors.Join(writeLine(w, part, s.all), rc.Flush()); err != nil {
				return fmt.Errorf("write to the worker: %w", err)
			}
		}
		if err := s.await(w, rc, due, every); err != nil {
			return err
		}
		line = s.d.hub.take(s)
	}
}

// await returns when there is mail. Until then it says whenever it is due that this
// manager lives.
func (s *session) await(w io.Writer, rc *http.ResponseController, due *time.Timer, every time.Duration) error {
	last := time.Now()
	for {
		select {
		case now := <-due.C:
			due.Reset(assignment.UntilBeat(now, every))
			index, idle := s.d.hub.idle(s)
			if !idle {
				return nil
			}
			if err := errors.Join(s.beat(w, index), rc.Flush()); err != nil {
				return fmt.Errorf("write to the worker: %w", err)
			}
		case <-s.wake:
			return s.pause(sendGap - time.Since(last))
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
	}
}

// beat writes a line that has at most an index in it. There are thousands of these a
// second in a large cluster.
func (s *session) beat(w io.Writer, index uint64) error {
	line := []byte("{}\n")
	if index != s.sentIndex {
		s.sentIndex = index
		line = fmt.Appendf(nil, `{"index":%d}`+"\n", index)
	}
	_, err := w.Write(line)
	return err
}

func (s *session) pause(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	return backoff.Pause(s.ctx, d)
}
