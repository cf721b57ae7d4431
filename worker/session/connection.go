package session

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/errgroup"

	"shoal/core/assignment"
	"shoal/internal/net/httperr"
)

var (
	errSilent = errors.New("manager heartbeat timed out")
	errEnded  = errors.New("the manager closed the session")
)

// refusedError is a manager's answer to a hello that it does not accept.
type refusedError struct {
	kind error // an errdefs kind
	text string
}

func (e *refusedError) Error() string { return "refused: " + e.text }
func (e *refusedError) Unwrap() error { return e.kind }

// connection is one session with one manager.
type connection struct {
	s         *Session
	log       *slog.Logger
	silence   *time.Timer
	welcome   bool                         // of the reader
	specs     map[specKey]*assignment.Spec // of the reader
	opened    chan struct{}                // closed with the welcome
	heartbeat time.Duration                // set before opened is closed
	patience  time.Duration                // of the reader: how long the manager may say nothing

	timeouts timeouts
	dialTime time.Duration // 0 without TLS

	superseded bool // see Config.RestartsOnEra
}

type specKey struct {
	serviceID string
	revision  uint64
}

// run has the session. It returns when the session is over, and why.
func (c *connection) run(ctx context.Context, addr string) error {
	hello := c.hello(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.specs, c.opened = map[specKey]*assignment.Spec{}, make(chan struct{})
	c.silence = time.AfterFunc(c.timeouts.welcome, func() { cancel(errSilent) })
	defer c.silence.Stop()

	err := c.speak(ctx, addr, hello)
	if cause := context.Cause(ctx); errors.Is(cause, errSilent) {
		err = cause
	}
	return fmt.Errorf("session with %s: %w", addr, err)
}

// speak connects, and reads and writes until either fails.
func (c *connection) speak(ctx context.Context, addr string, hello assignment.Hello) error {
	raw, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer raw.Close() // without the closing alert of TLS, whose write waits for long on a dead connection
	conn, err := c.encrypt(ctx, raw)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, func() { raw.Close() }) // ends a read or write that is under way
	g.Go(func() error { return c.write(ctx, conn, hello) })
	var answer error // what the manager said, or how its line ended
	g.Go(func() error {
		answer = c.read(conn)
		return answer
	})
	err = g.Wait()
	if (errors.Is(err, io.ErrClosedPipe) || errors.Is(err, net.ErrClosed)) && answer != nil {
		err = answer // the line was closed because of it
	}
	return err
}

func (c *connection) hello(ctx context.Context) assignment.Hello {
	cfg := c.s.cfg
	h := assignment.Hello{
		Version: assignment.Version, Boot: cfg.Boot, Addr: cfg.Addr, DataPathAddr: cfg.DataPathAddr,
		Description: c.s.currentDescription(ctx), Index: c.s.index, TunnelKey: cfg.TunnelKey, Era: cfg.Era(), Patient: true,
		Capabilities: cfg.Capabilities,
	}
	_, h.Managed = cfg.Held()
	if cfg.Remembered != nil {
		h.Held = cfg.Remembered()
	}
	if cfg.LocalAddrs != nil {
		h.LocalAddrs = cfg.LocalAddrs()
	}
	if cfg.Values != nil {
		h.Values = cfg.Values()
	}
	if cfg.Peers != nil {
		h.Peers = cfg.Peers()
	}
	return h
}

// read takes in the manager's lines.
func (c *connection) read(conn io.Reader) error {
	lines := json.NewDecoder(conn)
	for {
		var down assignment.Down
		if err := lines.Decode(&down); errors.Is(err, io.EOF) {
			return errEnded
		} else if err != nil {
			return err
		}
		// Applying may take its time; that is not the manager's silence.
		c.silence.Stop()
		if err := c.take(down); err != nil {
			return err
		}
		c.silence.Reset(c.patience)
	}
}

func refusal(status int, text []byte) error {
	e := &refusedError{kind: errdefs.ErrUnavailable, text: httperr.Parse(status, text).Error()}
	switch status {
	case http.StatusForbidden:
		e.kind = errdefs.ErrPermissionDenied
	case http.StatusConflict:
		e.kind = errdefs.ErrConflict
	case http.StatusServiceUnavailable:
		return errdefs.ErrUnavailable.WithMessage(e.text) // another manager may serve
	}
	return e
}

// take acts on one line.
func (c *connection) take(down assignment.Down) error {
	if !c.welcome {
		if r := down.Refused; r != nil {
			return refusal(r.Status, []byte(r.Text))
		}
		if down.Welcome == nil || down.Welcome.Version != assignment.Version || down.Welcome.Heartbeat <= 0 {
			return fmt.Errorf("the manager did not accept the session: %w", errdefs.ErrFailedPrecondition)
		}
		if own := c.s.cfg.Era(); down.Welcome.Era < own {
			return fmt.Errorf("stale manager: it is at recovery epoch %d, the cluster at %d: %w", down.Welcome.Era, own, errdefs.ErrFailedPrecondition)
		}
		c.open(down.Welcome)
	}
	if down.Ack > 0 {
		c.s.queue.ack(down.Ack)
	}
	if err := c.apply(down); err != nil {
		return err
	}
	c.callBack(down)
	return nil
}

func (c *connection) open(w *assignment.Welcome) {
	c.welcome = true
	c.superseded = c.s.cfg.RestartsOnEra && w.Era > c.s.firstEra
	c.heartbeat = w.Heartbeat
	c.patience = cmp.Or(w.Silence, Silence)
	clear(c.s.faults)
	c.s.queue.reset()
	c.s.metrics.open.Set(1)
	c.s.cfg.OnSession(true)
	c.log.Info("session opened", "managerID", w.ManagerID, "index", c.s.index)
	close(c.opened)
}

// apply hands assignments to the worker and remembers how far they go.
func (c *connection) apply(down assignment.Down) error {
	if c.superseded {
		return nil
	}
	for i := range down.Specs {
		spec := &down.Specs[i]
		c.specs[specKey{spec.ServiceID, spec.Revision}] = spec
	}
	for i := range down.Tasks {
		task := &down.Tasks[i]
		task.Spec = c.specs[specKey{task.ServiceID, task.Revision}]
	}
	if down.Full || down.Fabric != nil || len(down.Tasks)+len(down.Remove)+len(down.Specs)+len(down.Values)+len(down.Forget) > 0 || down.Index > c.s.index {
		if err := c.s.cfg.Apply(down); err != nil {
			c.s.index = 0 // what the worker has now is not known: ask for everything
			return fmt.Errorf("apply assignments: %w", err)
		}
	}
	if down.Index > 0 {
		c.s.index = down.Index
	}
	return nil
}

func (c *connection) callBack(down assignment.Down) {
	if len(down.Managers) > 0 {
		c.s.mu.Lock()
		c.s.named = down.Managers
		c.s.mu.Unlock()
		c.s.cfg.OnManagers(down.Managers)
	}
	if len(down.GossipKeys) > 0 {
		c.s.cfg.OnGossipKeys(down.GossipKeys)
	}
	if down.Trust != nil {
		c.s.cfg.OnTrust(*down.Trust)
	}
	if down.Role != "" {
		c.s.cfg.OnRole(down.Role)
	}
	if down.Welcome != nil {
		c.s.cfg.OnEra(down.Welcome.Era)
	}
}

// write sends the hello, then statuses as they come and something every
// heartbeat.
func (c *connection) write(ctx context.Context, w io.Writer, hello assignment.Hello) error {
	enc := json.NewEncoder(w) // one Write a line
	enc.SetEscapeHTML(false)
	if err := enc.Encode(assignment.Up{Hello: &hello}); err != nil {
		return err
	}
	select {
	case <-c.opened:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	due := time.NewTimer(assignment.UntilBeat(time.Now(), c.heartbeat))
	defer due.Stop()
	for {
		var up assignment.Up
		up.Statuses, up.Seq = c.s.queue.next()
		if up.Statuses == nil {
			select {
			case <-c.s.queue.wake:
				continue
			case <-c.s.applied:
			case <-c.s.describe:
				d := c.s.currentDescription(ctx)
				if reflect.DeepEqual(d, hello.Description) {
					continue // the manager has it already
				}
				hello.Description, up.Description = d, &d
			case now := <-due.C:
				due.Reset(assignment.UntilBeat(now, c.heartbeat))
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		up.Applied, up.Busy = c.s.appliedState()
		if err := enc.Encode(up); err != nil {
			return err
		}
	}
}
