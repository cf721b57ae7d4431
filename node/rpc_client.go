package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
)

// rpc asks one manager after the other, this node's own first. The id makes the
// request one that happens once, whoever of them hears of it.
func (m *member) rpc(ctx context.Context, path string, body, into any) error {
	transport := manager.NewTransport(m.dial)
	defer transport.CloseIdleConnections()
	request := noderpc.Request{Method: http.MethodPost, Path: path, Header: http.Header{}, Body: body}
	request.Header.Set(api.RequestHeader, id.New())
	var response json.RawMessage
	err := m.tryManagers(m.managerAddrs(), func(addr string) (err error) {
		request.Host = addr
		if into == nil {
			return noderpc.Send(ctx, transport.RoundTrip, request)
		}
		response, err = noderpc.Call[json.RawMessage](ctx, transport.RoundTrip, request, 16<<20) // far above what one node has
		return err
	})
	switch {
	case errdefs.IsUnavailable(err):
		return apierr.Unavailable("no manager is reachable: %v", err)
	case err != nil || into == nil:
		return err
	}
	return json.Unmarshal(response, into)
}

// tryManagers calls managers in order, but this node's own first, until one is available.
func (m *member) tryManagers(managers []pki.Manager, call func(addr string) error) error {
	self := m.record.Load().NodeID
	if i := slices.IndexFunc(managers, func(p pki.Manager) bool { return p.NodeID == self }); i > 0 {
		managers = slices.Concat(managers[i:i+1], managers[:i], managers[i+1:])
	}
	err := apierr.Unavailable("no manager is known")
	for _, peer := range managers {
		if err = call(peer.Addr); !errdefs.IsUnavailable(err) {
			break
		}
	}
	return err
}

// wakeService asks the leader to start a task of a sleeping service.
func (m *member) wakeService(ctx context.Context, serviceID string) error {
	return m.rpc(ctx, manager.PathWake, manager.Wake{ServiceID: serviceID}, nil)
}

// requestAddresses returns none if the managers are of the last release, so that the engine assigns them.
func (m *member) requestAddresses(ctx context.Context, request assignment.AddressRequest) (addrs []netip.Prefix, err error) {
	err = m.rpc(ctx, assignment.AddressPath, request, &addrs)
	if errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err) {
		return nil, nil
	}
	return addrs, err
}

// fetchImage opens an image that another node has, through any manager: this
// node's own if it is one, else one by chance, so that they share the load.
func (m *member) fetchImage(ctx context.Context, imageID string) (io.ReadCloser, error) {
	return m.openImage(ctx, m.shuffledManagers(), manager.PathImage+"/"+imageID)
}

// findLoaded returns the ID of the image that was loaded on another node under a name, or "".
// It prefers the leader, whose state is current, but any manager will do.
func (m *member) findLoaded(ctx context.Context, name string) (string, error) {
	var loaded assignment.LoadedImage
	err := m.rpc(ctx, assignment.LoadedImagePath, assignment.LoadedImageQuery{Name: name}, &loaded)
	if errdefs.IsUnavailable(err) {
		err = m.rpc(ctx, assignment.LoadedImagePath, assignment.LoadedImageQuery{Name: name, AllowStale: true}, &loaded)
	}
	if errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err) { // a manager of the last release
		return "", nil
	}
	if loaded.Refusal != "" {
		return "", apierr.Precondition("%s", loaded.Refusal)
	}
	return loaded.ID, err
}

func (m *member) shuffledManagers() []pki.Manager {
	managers := m.managerAddrs()
	rand.Shuffle(len(managers), func(a, b int) { managers[a], managers[b] = managers[b], managers[a] })
	return managers
}

// fetchLayers is fetchImage without the layers that this node holds.
func (m *member) fetchLayers(ctx context.Context, imageID string, held func(layers []string) int) (io.ReadCloser, error) {
	managers := m.shuffledManagers()
	body, err := m.openImage(ctx, managers, assignment.ImageSourcePath+imageID)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var source assignment.ImageSource
	if err := json.NewDecoder(io.LimitReader(body, maxImageRequestBytes)).Decode(&source); err != nil {
		return nil, fmt.Errorf("read the layers of image %s: %w", imageID, err)
	}
	// Through any other manager, the layers would cross the network twice.
	if at := slices.IndexFunc(managers, func(peer pki.Manager) bool { return peer.NodeID == source.NodeID }); at > 0 {
		managers[0], managers[at] = managers[at], managers[0]
	}
	query := url.Values{assignment.ParamSource: {source.NodeID}, assignment.ParamWithout: {strconv.Itoa(held(source.Layers))}}
	return m.openImage(ctx, managers, manager.PathImage+"/"+imageID+"?"+query.Encode())
}

func (m *member) openImage(ctx context.Context, managers []pki.Manager, path string) (io.ReadCloser, error) {
	image := &fetched{transport: manager.NewTransport(m.dial)}
	err := m.tryManagers(managers, func(addr string) (err error) {
		image.ReadCloser, err = noderpc.Open(ctx, image.transport.RoundTrip, noderpc.Get(addr, path))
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
