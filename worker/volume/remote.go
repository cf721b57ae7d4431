package volume

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/httpflush"
	"shoal/internal/net/wire"
)

// DataPath is the route on which a node reads a location of another node.
const DataPath = "/rpc/volume-data"

const (
	ticketHeader  = "Shoal-Ticket"
	finalHeader   = "Shoal-Final"
	liveHeader    = "Shoal-Live"
	sinceHeader   = "Shoal-Since"  // a checkpoint
	usageHeader   = "Shoal-Usage"  // a sourceScan
	resultTrailer = "Shoal-Result" // resultOK, or why the copy is not valid
	resultOK      = "ok"
	resultBlocked = "blocked" // errBlocked
)

// ticketTime is how long a ticket can start a transfer.
const ticketTime = time.Hour

// tickets are held only in memory. After a restart, the leader exports again.
type tickets struct {
	mu     sync.Mutex
	issued map[string]ticket
}

type ticket struct {
	volumerpc.ExportRequest
	expires time.Time
}

func (t *tickets) issue(r volumerpc.ExportRequest) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.issued == nil {
		t.issued = map[string]ticket{}
	}
	maps.DeleteFunc(t.issued, func(_ string, old ticket) bool { return time.Now().After(old.expires) })
	key := rand.Text()
	t.issued[key] = ticket{r, time.Now().Add(ticketTime)}
	return key
}

func (t *tickets) check(key, nodeID string) (ticket, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch found, ok := t.issued[key]; {
	case !ok || time.Now().After(found.expires):
		return ticket{}, apierr.Unavailable("the transfer ticket is unknown or has expired")
	case found.NodeID != nodeID:
		return ticket{}, apierr.Denied("the transfer ticket was issued to another node")
	default:
		return found, nil
	}
}

// Export implements volumerpc.Agent.
func (a *Agent) Export(ctx context.Context, r volumerpc.ExportRequest) (string, error) {
	if r.NodeID == "" {
		return "", apierr.Invalid("export of location %s: NodeID is required", r.Location.ID)
	}
	if _, err := findTool(volumerpc.Rsync); err != nil {
		return "", err
	}
	_, _, release, err := a.read(ctx, r.Location)
	if err != nil {
		return "", err
	}
	release()
	return a.tickets.issue(r), nil
}

// ServeData carries rsync's protocol in the bodies of a request and its response. nodeID
// must come from the peer's certificate. A nil agent refuses the request.
func (a *Agent) ServeData(w http.ResponseWriter, r *http.Request, nodeID string) {
	if a == nil {
		httperr.Write(w, apierr.NotImplemented("this node does not support volume transfers"))
	} else if err := a.serveData(w, r, nodeID); err != nil {
		httperr.Write(w, err)
	}
}

// serveData returns an error only before it has begun to respond.
func (a *Agent) serveData(w http.ResponseWriter, r *http.Request, nodeID string) error {
	t, err := a.tickets.check(r.Header.Get(ticketHeader), nodeID)
	if err != nil {
		return err
	}
	ctx, s, release, err := a.read(r.Context(), t.Location)
	if err != nil {
		return err
	}
	defer release()
	final := r.Header.Get(finalHeader) == "true"
	offered, err := a.offer(ctx, s, final, checkpointOf(r))
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(offered)
	if err != nil {
		return err
	}
	requests, data, err := pipes()
	if err != nil {
		return err
	}
	w.Header().Set(usageHeader, string(encoded))
	w.Header().Set(liveHeader, strconv.FormatBool(s.engineName != ""))
	w.Header().Set("Trailer", resultTrailer)
	control := http.NewResponseController(w)
	_ = control.Flush() // a failure ends the context
	var copying sync.WaitGroup
	sent := make(chan struct{})
	copying.Go(func() {
		select {
		case <-ctx.Done(): // a peer that has stopped reading must not keep the location locked
			_ = control.SetWriteDeadline(time.Now())
		case <-sent:
		}
	})
	copying.Go(func() {
		defer requests.w.Close()
		_, _ = io.Copy(requests.w, r.Body) // rsync notices a truncated stream
	})
	var sender sync.WaitGroup
	sender.Go(func() { err = a.send(ctx, s.data, requests.r, data.w) })
	_ = pump(httpflush.Writer{Response: w}, data.r) // after a failure, the trailer is not sent either
	data.r.Close()
	sender.Wait()
	close(sent)
	r.Body.Close()
	copying.Wait()
	if err == nil && final {
		err = a.checkIdle(ctx, s.engineName)
	}
	w.Header().Set(resultTrailer, resultOf(err))
	return nil
}

func resultOf(err error) string {
	switch {
	case err == nil:
		return resultOK
	case errors.Is(err, errBlocked):
		return resultBlocked
	}
	return strconv.QuoteToASCII(err.Error())
}

// checkpointOf returns nil if the request has no valid checkpoint.
func checkpointOf(r *http.Request) *checkpoint {
	var c *checkpoint
	if json.Unmarshal([]byte(r.Header.Get(sinceHeader)), &c) != nil {
		return nil
	}
	return c
}

// transport has its own connection, so that a transfer delays no other call.
func (a *Agent) transport(nodeID string) *wire.Transport {
	return &wire.Transport{Transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			return a.cfg.Dial(ctx, nodeID, addr)
		},
		ForceAttemptHTTP2: true, DisableCompression: true, DisableKeepAlives: true,
		HTTP2: &http.HTTP2Config{SendPingTimeout: 5 * time.Second, PingTimeout: 10 * time.Second, MaxReadFrameSize: 256 << 10},
	}}
}

func (a *Agent) copyRemote(ctx context.Context, r volumerpc.CopyRequest, t *pass) error {
	transport := a.transport(r.From.NodeID)
	defer transport.CloseIdleConnections()
	body, bodyIn := io.Pipe()
	defer body.Close()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+r.Addr+DataPath, body)
	if err != nil {
		return apierr.Invalid("source address %q: %v", r.Addr, err)
	}
	since, err := json.Marshal(t.to.checkpoint)
	if err != nil {
		return err
	}
	request.Header.Set(sinceHeader, string(since))
	request.Header.Set(ticketHeader, r.Ticket)
	request.Header.Set(finalHeader, strconv.FormatBool(r.Final))
	response, err := transport.RoundTrip(request)
	if err != nil {
		return apierr.Unavailable("source node at %s is unreachable: %v", r.Addr, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return refusal(response)
	}
	t.source = sourceScan{}
	if err := json.Unmarshal([]byte(response.Header.Get(usageHeader)), &t.source); err != nil {
		return apierr.Failed("source node at %s sent an invalid size: %v", r.Addr, err)
	}
	t.live = response.Header.Get(liveHeader) == "true"
	if err := t.reserve(ctx); err != nil {
		return err
	}
	return t.pull(ctx, func(ctx context.Context, requests, data *os.File) error {
		defer context.AfterFunc(ctx, func() { response.Body.Close(); data.Close() })()
		return relay(response, bodyIn, requests, data)
	})
}

// relay connects the local rsync to the request until the response ends.
func relay(response *http.Response, body *io.PipeWriter, requests, data *os.File) error {
	var copying sync.WaitGroup
	copying.Go(func() {
		_, err := io.Copy(body, requests)
		body.CloseWithError(err)
	})
	err := pump(data, response.Body)
	data.Close()
	body.CloseWithError(nil)
	requests.Close()
	copying.Wait()
	if err != nil {
		return apierr.Unavailable("the transfer was interrupted: %v", err)
	}
	switch result := response.Trailer.Get(resultTrailer); result {
	case resultOK:
		return nil
	case resultBlocked:
		return fmt.Errorf("on the source node, %w", errBlocked)
	default:
		return apierr.Unavailable("the source did not complete the transfer: %s", result)
	}
}

func refusal(response *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // the status suffices
	err := httperr.Parse(response.StatusCode, text)
	if errdefs.IsInvalidArgument(err) { // the status of both kinds
		return apierr.Precondition("%v", err)
	}
	return err
}
