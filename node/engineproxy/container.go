package engineproxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"shoal/api"
	"shoal/core/apiversion"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	managerapi "shoal/manager/api"
	"shoal/raftstore/state"
)

const (
	// maxContainerBody is far above what describes a container.
	maxContainerBody = 4 << 20
	// LabelAttachment holds the ids of the places on networks that a container
	// was made with.
	LabelAttachment = "shoal.attachment"
)

// place is a place on a cluster network and what the engine calls its half.
type place struct {
	api.Attachment
	engineID   string
	engineName string
	gatewayID  string // of this node's own network; empty: not needed
	done       func()
}

// endpoint is how the engine is to connect a container to it. The hardware
// address follows from the IPv4 address: other nodes go by that.
func (p place) endpoint(given *network.EndpointSettings) *network.EndpointSettings {
	e := network.EndpointSettings{}
	if given != nil {
		e = *given
	}
	e.NetworkID, e.IPAMConfig = "", &network.EndpointIPAMConfig{}
	for _, a := range p.Addrs {
		if a.Addr().Is4() {
			e.IPAMConfig.IPv4Address, e.MacAddress = a.Addr().String(), hardwareAddr(a.Addr())
		} else {
			e.IPAMConfig.IPv6Address = a.Addr().String()
		}
	}
	return &e
}

func hardwareAddr(a netip.Addr) string {
	b := a.As4()
	return fmt.Sprintf("02:42:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3])
}

// clusterNetwork is what to ask the managers for when a container names a
// network; empty: it is the engine's, or none at all.
func (v networkView) clusterNetwork(r *http.Request, ref string) (string, error) {
	if ref == "" || ref == "default" || state.Predefined(ref) || strings.HasPrefix(ref, "container:") || v.Attachments == nil {
		return "", nil
	}
	local, err := v.local(r, ref)
	if err != nil {
		return "", apierr.Unavailable("%v", err)
	}
	switch {
	case local == nil:
		return ref, nil
	case halfOf(*local) != "":
		return halfOf(*local), nil
	}
	return "", nil
}

// board gets a place on the network that ref names; nil: it is none of the
// cluster's.
func (v networkView) board(r *http.Request, ref, name string, given *network.EndpointSettings) (*place, error) {
	wanted, err := v.clusterNetwork(r, ref)
	if err != nil || wanted == "" {
		return nil, err
	}
	request := api.AttachRequest{Network: wanted, NodeID: v.NodeID, Name: name}
	if given != nil {
		request.Aliases = given.Aliases
		if err := readWish(&request, given); err != nil {
			return nil, err
		}
	}
	at, done, err := v.Attachments.attach(r.Context(), request)
	if errdefs.IsNotFound(err) {
		return nil, nil // the engine will say so
	}
	if err != nil {
		return nil, err
	}
	p := &place{Attachment: at, done: done}
	if err := v.prepare(r, p); err != nil {
		v.leave(r.Context(), p)
		// Not as of the cause's kind: the docker CLI takes 404 for a missing image.
		return nil, apierr.Unavailable("network %s is not ready on this node: %v", at.Network, err)
	}
	return p, nil
}

// prepare makes ready what a container with this place is connected to.
func (v networkView) prepare(r *http.Request, p *place) (err error) {
	if v.NetworkReady == nil || v.GatewayReady == nil {
		return errors.New("the worker is still starting")
	}
	if p.engineID, err = v.NetworkReady(r.Context(), p.NetworkID); err != nil {
		return err
	}
	half, err := v.local(r, p.engineID)
	if err != nil || half == nil {
		return err
	}
	p.engineName = half.Name
	if len(p.Addrs) > 1 && !half.EnableIPv6 { // a host without IPv6 has half of the half
		p.Addrs = p.Addrs[:1]
	}
	if half.Internal && !p.Internal { // created at feature level 1, without a default route
		p.gatewayID, err = v.GatewayReady(r.Context())
	}
	return err
}

// readWish reads which address a container wants.
func readWish(request *api.AttachRequest, given *network.EndpointSettings) (err error) {
	if given.MacAddress != "" {
		return apierr.Invalid("MacAddress %s: overlay networks derive the MAC address from the IP address; remove this setting", given.MacAddress)
	}
	c := given.IPAMConfig
	switch {
	case c == nil:
		return nil
	case c.IPv6Address != "":
		return apierr.Invalid("IPAMConfig.IPv6Address %s: overlay networks assign IPv6 addresses automatically; remove this setting", c.IPv6Address)
	case len(c.LinkLocalIPs) > 0:
		return apierr.Invalid("IPAMConfig.LinkLocalIPs: not supported on overlay networks; remove this setting")
	case c.IPv4Address == "":
		return nil
	}
	if request.Addr, err = netip.ParseAddr(c.IPv4Address); err != nil {
		return apierr.Invalid("invalid IPv4 address: %s", c.IPv4Address)
	}
	return nil
}

// leave gives places back whose container did not come to be.
func (v networkView) leave(ctx context.Context, places ...*place) {
	for _, p := range places {
		p.done()
		v.Attachments.release(ctx, p.ID)
	}
}

// createContainer makes a container; one that names cluster networks gets a
// place on each first.
func (v networkView) createContainer(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxContainerBody))
	if err != nil {
		return apierr.Invalid("read the container: %v", err)
	}
	restore(r, body)
	spec, err := readContainer(body)
	if err != nil { // not JSON: the engine says so
		v.engine.Original(w, r)
		return nil
	}
	query := r.URL.Query()
	name := strings.TrimPrefix(query.Get("name"), "/")
	if name == "" { // the engine would choose it too late
		name = managerapi.RandomName()
	}
	places, err := v.boardAll(r, spec, name)
	if err != nil {
		return err
	}
	if len(places) == 0 {
		v.engine.Original(w, r)
		return nil
	}
	query.Set("name", name)
	if body, err = spec.encode(places, apiversion.Version(r)); err != nil {
		v.leave(r.Context(), places...)
		return err
	}
	status, answer, err := v.create(r, query, body, places)
	if err == nil && status != http.StatusCreated {
		v.leave(r.Context(), places...)
	}
	// After an error there may be a container: whoever looks at the places will
	// find out. Before they are given back, it has to have been seen.
	for _, p := range places {
		p.done()
	}
	v.Attachments.configure(r.Context())
	v.Attachments.kick()
	if err != nil {
		return apierr.Unavailable("%v", err)
	}
	writeRaw(w, status, answer)
	return nil
}

// boardAll gets a place on each cluster network that a container names.
func (v networkView) boardAll(r *http.Request, spec *containerSpec, name string) (places []*place, err error) {
	spec.places = map[string]*place{}
	for _, ref := range spec.networks() {
		p, err := v.board(r, ref, name, spec.endpoints[ref])
		if err == nil && p != nil && spec.macAddress() != "" {
			err = apierr.Invalid("MacAddress %s: overlay networks derive the MAC address from the IP address; remove this setting", spec.macAddress())
			places = append(places, p)
		}
		if err != nil {
			v.leave(r.Context(), places...)
			return nil, err
		}
		if p != nil {
			spec.places[ref] = p
			places = append(places, p)
		}
	}
	return places, nil
}

// create has the engine make the container, and connects it to this node's own
// network if it needs that to reach the outside.
func (v networkView) create(r *http.Request, query url.Values, body []byte, places []*place) (status int, answer []byte, err error) {
	status, answer, err = v.engine.call(r.Context(), http.MethodPost, enginePath(r, "/containers/create")+"?"+query.Encode(), body)
	gateway := outward(places)
	if err != nil || status != http.StatusCreated || gateway == "" {
		return status, answer, err
	}
	var created struct {
		ID string `json:"Id"`
	}
	if err := json.Unmarshal(answer, &created); err != nil {
		return status, answer, err
	}
	connect, err := json.Marshal(network.ConnectOptions{Container: created.ID})
	if err != nil {
		return status, answer, err
	}
	code, text, err := v.engine.call(r.Context(), http.MethodPost, enginePath(r, "/networks/"+gateway+"/connect"), connect)
	if err == nil && code != http.StatusOK {
		err = httperr.Parse(code, text)
	}
	if err == nil {
		return status, answer, nil
	}
	// Half a container would look like a whole one.
	_, _, remove := v.engine.call(context.WithoutCancel(r.Context()), http.MethodDelete, enginePath(r, "/containers/"+created.ID)+"?force=1", nil)
	if remove != nil {
		err = fmt.Errorf("%w; container %s could not be removed: %w", err, created.ID, remove)
	}
	return 0, nil, fmt.Errorf("connect the container to this node's network %s: %w", gatewayNetwork, err)
}

// outward is the network by which a container reaches what is outside.
func outward(places []*place) string {
	for _, p := range places {
		if p.gatewayID != "" {
			return p.gatewayID
		}
	}
	return ""
}

func writeRaw(w http.ResponseWriter, status int, body []byte) {
	if len(body) > 0 {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails if the client has gone
}
