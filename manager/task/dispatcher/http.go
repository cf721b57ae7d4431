package dispatcher

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/internal/net/httperr"
)

// maxCapabilityBytes bounds what one worker can add to its stored node.
const maxCapabilityBytes = 16 << 10

// helloTimeout is how long a worker may take to say hello.
const helloTimeout = 5 * time.Second

// ServeHTTP serves one session: POST assignment.Path over HTTP/2. What it
// refuses has a status and a plain text: 403 for a node that is not of this
// cluster, 409 for a copy of a node that is alive or a node that is too old, 503 while this manager
// cannot serve.
func (d *Dispatcher) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	nodeID, role, ok := d.cfg.Identity(r)
	switch {
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "a session requires POST", http.StatusMethodNotAllowed)
		return
	case r.ProtoMajor < 2:
		http.Error(w, "a session needs HTTP/2", http.StatusHTTPVersionNotSupported)
		return
	case !ok || role != "worker" && role != "manager":
		http.Error(w, "a session requires a node certificate", http.StatusForbidden)
		return
	}
	rc := http.NewResponseController(w)
	// A server's timeouts are for short requests. On HTTP/2 these never fail.
	_ = rc.SetReadDeadline(time.Now().Add(helloTimeout))
	_ = rc.SetWriteDeadline(time.Time{})
	lines := bufio.NewScanner(r.Body)
	lines.Buffer(nil, limit.SessionLine)
	hello, err := readHello(lines)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = rc.SetReadDeadline(time.Time{})
	d.session(w, r, nodeID, role, hello, lines)
}

func readHello(lines *bufio.Scanner) (assignment.Hello, error) {
	if !lines.Scan() {
		return assignment.Hello{}, errors.Join(errors.New("no hello"), lines.Err())
	}
	var up assignment.Up
	if err := json.Unmarshal(lines.Bytes(), &up); err != nil {
		return assignment.Hello{}, fmt.Errorf("hello: %w", err)
	}
	switch {
	case up.Hello == nil:
		return assignment.Hello{}, errors.New("the first line is not a hello")
	case up.Hello.Version != assignment.Version:
		return assignment.Hello{}, fmt.Errorf("hello has version %d, this manager supports %d", up.Hello.Version, assignment.Version)
	case up.Hello.Boot == "":
		return assignment.Hello{}, errors.New("hello without a boot id")
	case len(strings.Join(up.Hello.Capabilities, ",")) > maxCapabilityBytes:
		return assignment.Hello{}, fmt.Errorf("hello has more than %d bytes of capabilities", maxCapabilityBytes)
	}
	return *up.Hello, nil
}

// session opens, serves and closes a session.
func (d *Dispatcher) session(w http.ResponseWriter, r *http.Request, nodeID, role string, hello assignment.Hello, lines *bufio.Scanner) {
	log := d.cfg.Log.With("node", nodeID, "from", r.RemoteAddr)
	s := d.newSession(r.Context(), nodeID, role, hello)
	defer s.end(errClosed)
	if err := d.open(r, s); err != nil {
		d.metrics.refused.Inc()
		level := slog.LevelInfo
		if errdefs.IsUnavailable(err) {
			level = slog.LevelDebug // without a leader every worker asks every two seconds
		}
		log.Log(r.Context(), level, "session refused", "error", err)
		http.Error(w, err.Error(), statusOf(err))
		return
	}
	log.Debug("session opened", "index", hello.Index, "boot", hello.Boot)
	w.Header().Set("Content-Type", "application/x-ndjson")
	err := s.serve(w, lines)
	if d.hub.detach(s) {
		d.outbox.close(nodeID, hello.Boot)
	}
	log.Debug("session ended", "cause", err)
}

// open gets the leader's grant and registers the session.
func (d *Dispatcher) open(r *http.Request, s *session) error {
	if !assignment.IsSupportedWorker(s.hello.Capabilities) {
		return apierr.Conflict("the version of shoal on node %s is too old for this cluster: upgrade it there", s.hello.Description.Hostname)
	}
	if err := checkEra(&s.hello, d.era()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), openTimeout)
	defer cancel()
	x := Opened{
		NodeID: s.nodeID, Boot: s.hello.Boot, Addr: nodeAddr(s.hello.Addr, r.RemoteAddr), DataPathAddr: s.hello.DataPathAddr,
		Description: s.hello.Description, TunnelKey: s.hello.TunnelKey, Capabilities: s.hello.Capabilities,
		OtherAddrs: otherAddrs(&s.hello, r.RemoteAddr), OfEarlierEra: s.hello.Era < d.era(),
	}
	if awaitsTasks(d.cfg.Store.View(), s.nodeID) {
		x.Held = s.hello.Held
	}
	s.hello.Held = nil // the session keeps its hello
	var err error
	if s.granted, err = d.outbox.grant(ctx, x); err != nil {
		return err
	}
	if err := d.hub.attach(ctx, s); err != nil {
		d.outbox.close(s.nodeID, s.hello.Boot)
		return err
	}
	return nil
}

// era is that of the cluster as this manager knows it.
func (d *Dispatcher) era() uint64 {
	if c := d.cfg.Store.View().Cluster(); c != nil {
		return c.Era
	}
	return 0
}

// checkEra refuses a node that follows managers of a later era than own: this one
// was given up. One that comes from an earlier era is told everything: what it has
// may be of a future that was lost.
func checkEra(hello *assignment.Hello, own uint64) error {
	if hello.Era > own {
		return fmt.Errorf("stale manager: it is at recovery epoch %d, the cluster at %d: %w", own, hello.Era, errdefs.ErrUnavailable)
	}
	if hello.Era < own {
		hello.Index = 0
	}
	return nil
}

func refusedError(r Refusal) error {
	if r.Clone {
		return fmt.Errorf("%s: %w", r.Reason, errdefs.ErrConflict)
	}
	return fmt.Errorf("%s: %w", r.Reason, errdefs.ErrPermissionDenied)
}

// statusOf makes the worker try another manager unless the refusal is final.
func statusOf(err error) int {
	if errdefs.IsConflict(err) || errdefs.IsPermissionDenied(err) {
		return httperr.Status(err)
	}
	return http.StatusServiceUnavailable
}
