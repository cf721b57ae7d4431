package node

import (
	"cmp"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"

	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/pki"
	"shoal/internal/wire"
	"shoal/manager"
)

// fetchImage opens an image that another node has, through any manager: this
// node's own if it is one, else one by chance, so that they share the load.
func (m *member) fetchImage(ctx context.Context, imageID string) (io.ReadCloser, error) {
	managers := m.managers()
	rand.Shuffle(len(managers), func(a, b int) { managers[a], managers[b] = managers[b], managers[a] })
	self := m.record.Load().NodeID
	slices.SortStableFunc(managers, func(a, b pki.Manager) int { return rankOf(a.NodeID, self) - rankOf(b.NodeID, self) })
	transport := manager.NewTransport(m.dial)
	last := apierr.Unavailable("no manager is known")
	for _, peer := range managers {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+peer.Addr+manager.PathImage+"/"+imageID, nil)
		if err != nil {
			return nil, err
		}
		response, err := transport.RoundTrip(r)
		if err != nil {
			last = apierr.Unavailable("no manager is reachable: %v", err)
			continue
		}
		if response.StatusCode == http.StatusOK {
			return &fetched{response.Body, transport}, nil
		}
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status says enough
		response.Body.Close()
		last = httperr.Parse(response.StatusCode, text)
		if response.StatusCode != http.StatusServiceUnavailable {
			break
		}
	}
	transport.CloseIdleConnections()
	return nil, cmp.Or(ctx.Err(), last)
}

// fetched is a body whose connection was made for it.
type fetched struct {
	io.ReadCloser
	transport *wire.Transport
}

// Close implements io.Closer.
func (f *fetched) Close() error {
	defer f.transport.CloseIdleConnections()
	return f.ReadCloser.Close()
}
