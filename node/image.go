package node

import (
	"cmp"
	"context"
	"io"
	"math/rand/v2"

	"shoal/internal/apierr"
	"shoal/internal/noderpc"
	"shoal/internal/wire"
	"shoal/manager"
)

// fetchImage opens an image that another node has, through any manager: this
// node's own if it is one, else one by chance, so that they share the load.
func (m *member) fetchImage(ctx context.Context, imageID string) (io.ReadCloser, error) {
	managers := m.managers()
	rand.Shuffle(len(managers), func(a, b int) { managers[a], managers[b] = managers[b], managers[a] })
	image := &fetched{transport: manager.NewTransport(m.dial)}
	err := m.tryManagers(managers, func(addr string) (err error) {
		image.ReadCloser, err = noderpc.Open(ctx, image.transport.RoundTrip, noderpc.Get(addr, manager.PathImage+"/"+imageID))
		return err
	})
	if err == nil {
		return image, nil
	}
	image.transport.CloseIdleConnections()
	if noderpc.IsUnreachable(err) {
		err = apierr.Unavailable("no manager is reachable: %v", err)
	}
	return nil, cmp.Or(ctx.Err(), err)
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
