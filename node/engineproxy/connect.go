package engineproxy

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
)

// connectContainer puts a container that is there onto a network.
func (v networkView) connectContainer(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxNetworkBody))
	if err != nil {
		return apierr.Invalid("read the request: %v", err)
	}
	restore(r, body)
	var request network.ConnectOptions
	if json.Unmarshal(body, &request) != nil || request.Container == "" { // the engine says so
		v.engine.Original(w, r)
		return nil
	}
	wanted, err := v.clusterNetwork(r, r.PathValue("id"))
	if err != nil {
		return err
	}
	if wanted == "" {
		v.engine.Original(w, r)
		return nil
	}
	c, err := v.container(r, request.Container)
	if err != nil {
		return err
	}
	p, err := v.attachContainer(r, wanted, c, request)
	if err != nil {
		return err
	}
	if p == nil {
		v.engine.Original(w, r)
		return nil
	}
	request.EndpointConfig = p.endpoint(request.EndpointConfig)
	if body, err = json.Marshal(request); err != nil {
		v.leave(r.Context(), p)
		return err
	}
	status, answer, err := v.engine.call(r.Context(), http.MethodPost, v.engine.connectPath(r, p.engineID), body)
	if err == nil && status != http.StatusOK {
		v.leave(r.Context(), p)
	}
	p.done()
	v.Attachments.configure(r.Context())
	v.Attachments.kick() // as after a container was made
	if err != nil {
		return apierr.Unavailable("%v", err)
	}
	writeRaw(w, status, answer)
	return nil
}

// attachContainer is board for an existing container, which may be on the network already.
func (v networkView) attachContainer(r *http.Request, wanted string, c connected, request network.ConnectOptions) (*place, error) {
	shared, half, err := v.sharedHalf(r, wanted)
	if err != nil && !errdefs.IsNotFound(err) {
		return nil, err
	}
	old, err := v.endpointOn(r, c, half)
	switch {
	case err != nil:
		return nil, err
	case old == nil:
		return v.board(r, r.PathValue("id"), c.name(), request.EndpointConfig)
	case c.State.Running:
		return nil, errdefs.ErrConflict.WithMessage(request.Container + " is already attached to network " + shared.Name)
	}
	return v.reattach(r, c, old, request.EndpointConfig)
}

// connectPath returns the engine's path for connecting a container to a network.
// Engines that generate random MAC addresses accept a requested one only from
// API 1.54 on, which no client of this socket negotiates.
func (e *Proxy) connectPath(r *http.Request, engineID string) string {
	const macVersion = "1.54"
	path := "/networks/" + engineID + "/connect"
	if newer(macVersion, e.APIVersion(r.Context())) {
		return enginePath(r, path)
	}
	return "/v" + macVersion + path
}

// connected is a container of this node with the engine's networks that it is
// on.
type connected struct {
	ID              string                 `json:"Id"`
	Name            string                 `json:"Name"`
	State           struct{ Running bool } `json:"State"`
	NetworkSettings struct {
		Networks map[string]network.EndpointSettings `json:"Networks"`
	} `json:"NetworkSettings"`
}

func (c connected) name() string { return strings.TrimPrefix(c.Name, "/") }

// endpointOn returns the endpoint of a container on an engine network, or nil.
func (v networkView) endpointOn(r *http.Request, c connected, engineID string) (*network.EndpointSettings, error) {
	if engineID == "" {
		return nil, nil
	}
	bridge, err := v.local(r, engineID)
	if err != nil || bridge == nil {
		return nil, err
	}
	for key, e := range c.NetworkSettings.Networks {
		// An endpoint has no network ID until the container starts.
		if e.NetworkID == engineID || e.NetworkID == "" && (key == bridge.Name || key == engineID) {
			return &e, nil
		}
	}
	return nil, nil
}

func (v networkView) container(r *http.Request, ref string) (c connected, err error) {
	status, body, err := v.engine.call(r.Context(), http.MethodGet, enginePath(r, "/containers/"+url.PathEscape(ref)+"/json"), nil)
	if err != nil {
		return c, apierr.Unavailable("%v", err)
	}
	if status != http.StatusOK {
		return c, httperr.Parse(status, body)
	}
	return c, json.Unmarshal(body, &c)
}

// sharedHalf finds a network of the cluster, and the engine's id of its half;
// that is empty when this node has none.
func (v networkView) sharedHalf(r *http.Request, ref string) (*network.Inspect, string, error) {
	shared, err := v.shared(r, ref)
	if err != nil {
		return nil, "", err
	}
	half, err := v.half(r.Context(), shared.ID)
	return shared, half, err
}

// disconnectContainer takes a container off a network.
func (v networkView) disconnectContainer(w http.ResponseWriter, r *http.Request) error {
	ref := r.PathValue("id")
	wanted, err := v.clusterNetwork(r, ref)
	if err != nil {
		return err
	}
	if wanted == "" {
		v.engine.Original(w, r)
		return nil
	}
	shared, half, err := v.sharedHalf(r, wanted)
	if errdefs.IsNotFound(err) {
		v.engine.Original(w, r) // says so
		return nil
	}
	if err != nil {
		return err
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxNetworkBody))
	if err != nil {
		return apierr.Invalid("read the request: %v", err)
	}
	restore(r, body)
	var request network.DisconnectOptions
	if json.Unmarshal(body, &request) == nil && request.Container != "" {
		if err := v.checkConnected(r, request, half, shared.Name); err != nil {
			return err
		}
	}
	if half == "" {
		return errdefs.ErrInvalidArgument.WithMessage("no container on this node is connected to network " + shared.Name)
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = "/networks/"+half+"/disconnect", ""
	v.engine.Original(w, r)
	v.Attachments.kick()
	return nil
}

func (v networkView) checkConnected(r *http.Request, request network.DisconnectOptions, engineID, name string) error {
	c, err := v.container(r, request.Container)
	if request.Force && errdefs.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	endpoint, err := v.endpointOn(r, c, engineID)
	if err == nil && endpoint == nil { // 500, as Swarm
		return errdefs.ErrUnknown.WithMessage("container " + c.ID + " is not connected to network " + name)
	}
	return err
}
