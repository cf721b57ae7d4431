package manager

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	types "shoal/api"
	"shoal/core/apiversion"
	"shoal/internal/id"
	"shoal/internal/limit"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager/api"
	"shoal/manager/authz"
)

// How long a request waits for a leader, as one that hangs on a lost quorum
// does in Swarm; and how much of an answer is read before any of it is passed on.
const (
	leaderWait = 10 * time.Second
	maxHead    = 4 << 20
)

// longAttempt is the duration from which a request was being served rather than waiting for a leader.
// If it loses its leader then, it gets the whole wait again, once.
const longAttempt = leaderWait / 2

// RetryHeader marks a 503 which says that this manager does not lead. Its value
// is notDone if nothing of the request was carried out; else it may have been.
const (
	RetryHeader = "X-Shoal-Retry"
	notDone     = "not-done"
)

// errNoLeader is Swarm's text, which clients know.
var errNoLeader = errors.New("rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online.") //nolint:revive,staticcheck // the text is Swarm's

var (
	errStopping = errors.New("this manager is shutting down and did not apply the request: retry on another manager")
	errUnknown  = errors.New("the leader was lost before it responded, so the request may or may not be applied; check the result before retrying, or retry with the same " + types.RequestHeader)
)

// leadership is where the leader is; raftstore.Store in production.
type leadership interface {
	// Leader returns the leader's id and address, empty if there is none, and
	// a channel that is closed when the answer differs.
	Leader() (id, addr string, changed <-chan struct{})
}

// forwarder runs handlers where the leader is. A request that arrives while
// there is no leader waits for one, and one whose answer is lost with its
// leader is sent to the next: a write carries an id under which its outcome is
// stored, so that it happens once.
//
// An error means that the write was not and will not be carried out, but for
// status 504: then nobody knows.
type forwarder struct {
	nodeID string
	leader leadership
	client *http.Client // reaches other managers
	prefix string       // under which next is mounted on the other managers
	next   http.Handler // handlers that run on the leader
	// body bounds the body of a request, which is kept to be sent again.
	body     func(*http.Request) int64
	refusals *limit.Refusals
}

func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, ok := f.read(w, r)
	if !ok {
		return
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		if r.Header.Get(types.RequestHeader) == "" {
			r.Header.Set(types.RequestHeader, id.New())
		} else { // who names a request may have sent it to another manager before
			r.Header.Set(types.RepeatedHeader, "1")
		}
	}
	deadline := time.NewTimer(leaderWait)
	defer deadline.Stop()
	restartWait := sync.OnceFunc(func() { deadline.Reset(leaderWait) })
	unknown := false // an earlier try may have been carried out, or may still be
	for {
		leader, addr, changed := f.leader.Leader()
		if leader != "" {
			out := &attempt{w: w, header: http.Header{}}
			began := time.Now()
			f.try(out, r, body, leader, addr, changed)
			if time.Since(began) > longAttempt {
				restartWait()
			}
			if out.refused {
				giveUp(w, r, unknown, http.StatusServiceUnavailable, wire.ErrNotManager)
			}
			if !out.again {
				return
			}
			if unknown = unknown || out.unknown; unknown {
				r.Header.Set(types.RepeatedHeader, "1")
			}
		}
		select {
		case <-changed:
		case <-retryAfter(leader):
		case <-deadline.C:
			giveUp(w, r, unknown, http.StatusInternalServerError, errNoLeader)
			return
		case <-r.Context().Done():
			// Who still reads this is told, for silence would be a 200.
			giveUp(w, r, unknown, http.StatusServiceUnavailable, errStopping)
			return
		}
	}
}

// giveUp answers a request that no leader has answered.
func giveUp(w http.ResponseWriter, r *http.Request, unknown bool, status int, err error) {
	if unknown && r.Method != http.MethodGet && r.Method != http.MethodHead {
		status, err = http.StatusGatewayTimeout, errUnknown
	}
	httperr.WriteStatus(w, status, err)
}

// read returns the body of a request. If it is not to be passed on, this has
// answered, or the client has gone.
func (f *forwarder) read(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	most := f.body(r)
	refuse := func(reason limit.Reason, status int, err error) ([]byte, bool) {
		f.refusals.Count(reason, authz.CallerOf(r.Context()).String())
		httperr.WriteStatus(w, status, err)
		return nil, false
	}
	if r.ContentLength > most { // who asks first, as curl does, need not send it
		return refuse(limit.ReasonSize, http.StatusRequestEntityTooLarge, api.TooLarge(most))
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, most))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return refuse(limit.ReasonSize, http.StatusRequestEntityTooLarge, api.TooLarge(most))
	}
	if err != nil {
		return nil, false
	}
	if err := limit.JSON(body); err != nil {
		return refuse(limit.ReasonJSON, http.StatusBadRequest, err)
	}
	return body, true
}

// retryAfter is how long a request waits that its leader did not take: it
// knows of its own end a little before the others do.
func retryAfter(leader string) <-chan time.Time {
	if leader == "" {
		return nil
	}
	return time.After(20 * time.Millisecond)
}

// try has one manager answer. out.again is set if another try is due.
func (f *forwarder) try(out *attempt, r *http.Request, body []byte, leader, addr string, changed <-chan struct{}) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	request := r.Clone(ctx)
	request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	if leader == f.nodeID {
		f.next.ServeHTTP(out, request)
		return
	}
	// The answer of a leader that is one no more may never come.
	stop, stopped := make(chan struct{}), make(chan struct{})
	defer func() { close(stop); <-stopped }()
	go func() {
		defer close(stopped)
		select {
		case <-changed:
			if !out.begun() {
				cancel()
			}
		case <-stop:
		}
	}()
	f.relay(out, request, addr)
}

// relay sends the request to another manager and copies the answer.
func (f *forwarder) relay(out *attempt, r *http.Request, addr string) {
	r.RequestURI = ""
	r.URL.Scheme, r.URL.Host = "https", addr
	r.URL.Path = f.prefix + "/v" + apiversion.Version(r) + r.URL.Path
	r.URL.RawPath = ""
	r.Host = addr
	authz.CallerOf(r.Context()).SetHeader(r.Header)
	for _, h := range []string{"Connection", "Upgrade", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding"} {
		r.Header.Del(h)
	}
	var sent atomic.Bool // a connection was there
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent.Store(true) }}
	response, err := f.client.Do(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		out.again, out.unknown = true, sent.Load()
		return
	}
	defer response.Body.Close()
	if wire.Refused(response) {
		out.refused = true
		return
	}
	// An answer that breaks off, because its leader dies, is asked for again
	// while none of it has been passed on. Only long lists are longer than this.
	head, err := io.ReadAll(io.LimitReader(response.Body, maxHead))
	if err != nil {
		out.again, out.unknown = true, true
		return
	}
	maps.Copy(out.Header(), response.Header)
	out.WriteHeader(response.StatusCode)
	if out.again {
		return
	}
	_, _ = out.Write(head) // the client has gone, if it fails
	_, _ = io.Copy(out, response.Body)
}
