package manager

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"

	"shoal/api/route"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore"
)

// leaderClient passes the requests of this manager, and those of nodes, to the leader.
type leaderClient struct {
	*local
	client  *http.Client // reaches other managers
	handler http.Handler // the API, wherever the leader is

	hasCaughtUp atomic.Bool // since this manager's start
}

// asSelf authorizes requests with this manager's own role. The audit log shows who.
func (c *leaderClient) asSelf(ctx context.Context, who string) context.Context {
	return authz.WithCaller(ctx, authz.Caller{Role: route.Manager, Name: c.nodeID, Description: who})
}

// forwardBatch hands a batch to the leader's dispatcher.
func (c *leaderClient) forwardBatch(ctx context.Context, batch dispatcher.Batch) (answer dispatcher.Answer, err error) {
	leader, addr, _ := c.store.Leader()
	if leader == "" || leader == c.nodeID {
		return answer, raftstore.ErrNotLeader
	}
	answer, err = noderpc.Call[dispatcher.Answer](ctx, c.client.Do, noderpc.Post(addr, pathReport, batch), maxReportBytes)
	if err != nil {
		return answer, apierr.Unavailable("report to the leader: %v", err)
	}
	return answer, nil
}

// writeOnLeader applies a plan if this manager leads. Otherwise it posts the request to a path at which the leader does.
func (m *Manager) writeOnLeader(ctx context.Context, path string, request any, plan raftstore.Plan) error {
	switch leader, addr, _ := m.store.Leader(); leader {
	case "":
		return errNoLeader
	case m.nodeID:
		return m.store.Update(ctx, plan)
	default:
		return noderpc.Send(ctx, m.toLeader.client.Do, noderpc.Post(addr, path, request))
	}
}

// call has the leader answer a call of the API.
func (c *leaderClient) call(ctx context.Context, method, path string, query url.Values, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(c.asSelf(ctx, authz.CallerOf(ctx).String()), method, path+"?"+query.Encode(), bytes.NewReader(data))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	w := &memoryWriter{header: http.Header{}}
	c.handler.ServeHTTP(w, r)
	if w.status/100 != 2 {
		return fmt.Errorf("%s %s: %d: %s", method, path, w.status, bytes.TrimSpace(w.body.Bytes()))
	}
	if into == nil {
		return nil
	}
	return json.NewDecoder(io.Reader(&w.body)).Decode(into)
}

// memoryWriter keeps an answer in memory.
type memoryWriter struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *memoryWriter) Header() http.Header { return w.header }

func (w *memoryWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

func (w *memoryWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(p)
}
