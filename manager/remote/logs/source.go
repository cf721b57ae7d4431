package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/internal/backoff"
	"shoal/internal/docker/dockerlog"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// source is the log of one task's container.
type source struct {
	*collector
	task       *state.Task
	name, node string
	container  query.Container
	siblings   []query.Container // all containers of the task
	fresh      bool              // it came while logs were followed
	form       form

	last      string    // time of the last line that was written
	sentUntil time.Time // the same for records
	broke     error     // the client has gone
}

// follow reads the log until the task has ended. While its node is out of
// reach it tries again, and goes on where it stopped.
func (s *source) follow(ctx context.Context) error {
	wait := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	said := false
	for {
		before, sentBefore, ended := s.last, s.sentUntil, s.ended()
		err := s.copy(ctx)
		if s.broke != nil || ctx.Err() != nil {
			return s.broke
		}
		if wasReported := s.records != nil && !s.fresh && errdefs.IsNotImplemented(err); wasReported { // its driver keeps no log
			return nil
		}
		if s.last != before || s.sentUntil.After(sentBefore) {
			wait.Reset()
			said = false
		}
		if err != nil && !errdefs.IsNotFound(err) && !said {
			said = true // once, until there is more: reasons change while it goes on
			if err := s.warn(err); err != nil {
				return err
			}
		}
		// One of several containers may have run entirely since it was found empty.
		if ended || len(s.siblings) == 1 && s.ended() {
			return nil
		}
		if wait.Wait(ctx) != nil {
			return nil
		}
	}
}

// ended reports whether the container will say nothing more.
func (s *source) ended() bool {
	t := s.Store.View().Task(s.task.ID)
	return t == nil || t.Status.State.Terminal() || s.container.Init && slices.Index(s.siblings, s.container) < initializing(t, s.siblings)
}

// copy writes the log to its present end, or for ever.
func (s *source) copy(ctx context.Context) error {
	if s.records != nil {
		return s.copyRecords(ctx)
	}
	open := func(ctx context.Context) (io.ReadCloser, error) {
		return s.Open(ctx, s.task.NodeID, s.container.Ref, s.query(s.last, s.fresh))
	}
	var stream io.ReadCloser
	var err error
	if s.options.follow {
		stream, err = open(ctx)
	} else {
		stream, err = dockerlog.OpenFinite(ctx, open)
	}
	if errors.Is(err, dockerlog.ErrIdle) {
		return s.interrupted(err)
	}
	if err != nil {
		return err
	}
	defer stream.Close()
	r := dockerlog.NewReader(stream, !s.container.TTY, s.details)
	var batch []byte
	var stamp [dockerlog.StampSize]byte
	for {
		m, err := r.Next()
		if (err != nil || m.Stream == dockerlog.SystemError) && len(batch) > 0 {
			if s.broke = s.out.write(batch, false); s.broke != nil {
				return s.broke
			}
			s.last = string(stamp[:])
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return s.interrupted(err)
		case m.Stream == dockerlog.SystemError: // of the node or its engine
			return fmt.Errorf("node %s: %s", s.node, m.Text)
		}
		batch = s.form.append(batch, m)
		copy(stamp[:], m.Stamp)
		more := r.More()
		if more && len(batch) < batchSize {
			continue
		}
		if s.broke = s.out.write(batch, more); s.broke != nil {
			return s.broke
		}
		if stamp[0] != 0 {
			s.last = string(stamp[:])
		}
		batch = batch[:0]
	}
}

// interrupted names the node in the error of a read.
func (s *source) interrupted(err error) error {
	if errors.Is(err, dockerlog.ErrIdle) {
		return fmt.Errorf("node %s timed out: %w", s.node, err)
	}
	return fmt.Errorf("node %s was lost: %w", s.node, err)
}

// warn puts a line into the log that says what is missing from it.
func (s *source) warn(why error) error {
	message := fmt.Sprintf("the log of %s on node %s was interrupted: %v", s.name, s.node, why)
	if s.records != nil {
		s.broke = s.records.Gap(tasklog.Gap{Reason: tasklog.Unreadable, NodeID: s.task.NodeID, Message: message})
		return s.broke
	}
	now := time.Now().UTC().Format(tasklog.TimeLayout)
	text := "warning: " + message + "\n"
	s.broke = s.out.write(s.form.append(nil, dockerlog.Message{Stream: dockerlog.Stderr, Stamp: []byte(now), Text: []byte(text)}), false)
	return s.broke
}
