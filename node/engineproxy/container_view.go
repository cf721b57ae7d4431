package engineproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"

	managerapi "shoal/manager/api"
	"shoal/worker/executor/taskenv"
	workernet "shoal/worker/network"
)

// containerView is the transport for requests that clients make to the engine,
// directly or through a manager. In container lists and inspections it replaces
// shoal's bridges with the cluster networks that they implement, and hides the
// secrets in variables.
type containerView struct{ engine *Proxy }

// rawObject preserves the fields that shoal does not know.
type rawObject = map[string]json.RawMessage

// RoundTrip implements http.RoundTripper.
func (v containerView) RoundTrip(r *http.Request) (*http.Response, error) {
	_, path, _ := managerapi.SplitVersion(r.URL.Path) // the version was checked on arrival
	if prefix, top := strings.CutSuffix(path, "/top"); top && strings.HasPrefix(path, "/containers/") {
		return v.top(r, prefix+"/json")
	}
	if r.Method != http.MethodGet || !strings.HasPrefix(path, "/containers/") || !strings.HasSuffix(path, "/json") {
		return v.engine.transport.RoundTrip(r)
	}
	own, err := v.bridges(r.Context())
	if err != nil {
		return nil, err
	}
	send, present := v.engine.transport.RoundTrip, own.presentContainer
	if path == "/containers/json" {
		r, send, present = own.translateFilter(r), v.listContainers, own.presentList
	}
	response, err := send(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	err = rewriteBody(response, func(body []byte) ([]byte, error) {
		body, err := taskenv.Redact(body)
		if err != nil || len(own) == 0 {
			return body, err
		}
		return present(body)
	})
	if err != nil {
		return nil, fmt.Errorf("read the response to %s: %w", path, err)
	}
	return response, nil
}

// top hides a container's secrets in the list of its processes.
func (v containerView) top(r *http.Request, inspectPath string) (*http.Response, error) {
	response, err := v.engine.transport.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	err = rewriteBody(response, func(body []byte) ([]byte, error) {
		var inspected struct{ Config *container.Config }
		if err := v.engine.Get(r.Context(), inspectPath, &inspected); err != nil {
			return nil, err
		}
		return taskenv.RedactProcesses(body, inspected.Config)
	})
	if err != nil {
		return nil, fmt.Errorf("list the processes: %w", err)
	}
	return response, nil
}

func rewriteBody(response *http.Response, rewrite func([]byte) ([]byte, error)) error {
	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if body, err = rewrite(body); err != nil {
		return err
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return nil
}

// bridges are the engine networks that shoal created. Those that belong to no
// cluster network are gateway networks.
type bridges []network.Summary

func (v containerView) bridges(ctx context.Context) (own bridges, err error) {
	err = v.engine.Get(ctx, "/networks", &own)
	return slices.DeleteFunc(own, func(n network.Summary) bool { return halfOf(n) == "" && n.Labels[workernet.ClusterLabel] == "" }), err
}

// find looks a bridge up by its name or ID on the engine.
func (b bridges) find(ref string) (network.Summary, bool) {
	i := slices.IndexFunc(b, func(n network.Summary) bool { return n.Name == ref || n.ID == ref })
	if i < 0 {
		return network.Summary{}, false
	}
	return b[i], true
}

// translateFilter makes the network filter match the names and IDs of cluster
// networks, and no gateway network.
func (b bridges) translateFilter(r *http.Request) *http.Request {
	query := r.URL.Query()
	args, err := filters.FromJSON(query.Get("filters"))
	if err != nil || !args.Contains("network") {
		return r // the engine reports invalid filters
	}
	for _, ref := range args.Get("network") {
		if n, ok := b.find(ref); ok && halfOf(n) == "" {
			args.Del("network", ref)
			args.Add("network", " ") // no network has this name; an empty filter would match all
		}
		for _, n := range b {
			if id := halfOf(n); id != "" && (strings.HasPrefix(id, ref) || presentHalf(n).Name == ref) {
				// A container that has never started has only one of the two.
				args.Add("network", n.ID)
				args.Add("network", n.Name)
			}
		}
	}
	text, _ := filters.ToJSON(args) // maps of strings always encode
	query.Set("filters", text)
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}

func (b bridges) presentList(body []byte) ([]byte, error) {
	var list []json.RawMessage
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	for i, raw := range list {
		var err error
		if list[i], err = b.presentContainer(raw); err != nil {
			return nil, err
		}
	}
	return json.Marshal(list)
}

func (b bridges) presentContainer(body []byte) ([]byte, error) {
	var (
		inspected, host, settings rawObject
		endpoints                 map[string]rawObject
		mode                      string
	)
	if err := json.Unmarshal(body, &inspected); err != nil {
		return nil, err
	}
	if err := errors.Join(unmarshalField(inspected, "HostConfig", &host), unmarshalField(inspected, "NetworkSettings", &settings)); err != nil {
		return nil, err
	}
	if err := errors.Join(unmarshalField(host, "NetworkMode", &mode), unmarshalField(settings, "Networks", &endpoints)); err != nil {
		return nil, err
	}
	shown, changed := b.presentEndpoints(endpoints)
	if n, ok := b.find(mode); ok {
		host["NetworkMode"], changed = quote(network.NetworkDefault), true
		if halfOf(n) != "" {
			host["NetworkMode"] = quote(presentHalf(n).Name)
		}
	}
	if !changed {
		return body, nil
	}
	if err := setField(&settings, "Networks", shown); err != nil {
		return nil, err
	}
	if err := errors.Join(setField(&inspected, "HostConfig", host), setField(&inspected, "NetworkSettings", settings)); err != nil {
		return nil, err
	}
	return json.Marshal(inspected)
}

func (b bridges) presentEndpoints(endpoints map[string]rawObject) (shown map[string]rawObject, changed bool) {
	shown = map[string]rawObject{}
	for ref, endpoint := range endpoints {
		n, own := b.find(ref)
		changed = changed || own
		switch {
		case !own:
			shown[ref] = endpoint
		case halfOf(n) != "" && endpoint != nil:
			name := presentHalf(n).Name
			if endpoints[name] != nil { // possibly a local network with the same name
				name = n.Name
			}
			endpoint["NetworkID"] = quote(halfOf(n))
			shown[name] = endpoint
		}
	}
	return shown, changed
}
