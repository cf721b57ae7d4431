package node

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/id"
	"shoal/internal/pki"
	"shoal/internal/wire"
	"shoal/manager"
)

// rpc asks one manager after the other, this node's own first. The id makes the
// request one that happens once, whoever of them hears of it.
func (m *member) rpc(ctx context.Context, path string, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	managers := m.managers()
	self := m.record.Load().NodeID
	slices.SortStableFunc(managers, func(a, b pki.Manager) int {
		return cmp.Compare(rankOf(a.NodeID, self), rankOf(b.NodeID, self))
	})
	transport := manager.NewTransport(m.dial)
	defer transport.CloseIdleConnections()
	request := id.New()
	last := errors.New("no manager is known")
	for _, peer := range managers {
		status, answer, err := post(ctx, transport, "https://"+peer.Addr+path, request, data)
		if err == nil && status < http.StatusMultipleChoices {
			if into == nil {
				return nil
			}
			return json.Unmarshal(answer, into)
		}
		if err == nil && status != http.StatusServiceUnavailable {
			return httperr.Parse(status, answer)
		}
		if last = err; err == nil {
			last = httperr.Parse(status, answer)
		}
	}
	return apierr.Unavailable("no manager is reachable: %v", last)
}

func rankOf(nodeID, self string) int {
	if nodeID == self {
		return 0
	}
	return 1
}

func post(ctx context.Context, t *wire.Transport, url, request string, body []byte) (status int, answer []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(api.RequestHeader, request)
	response, err := t.RoundTrip(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, 16<<20)) // far above what one node has
	if err != nil {
		return 0, nil, fmt.Errorf("read response from %s: %w", url, err)
	}
	return response.StatusCode, answer, nil
}
