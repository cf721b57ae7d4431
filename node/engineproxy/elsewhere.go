package engineproxy

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/internal/id"
	"shoal/internal/net/httperr"
	"shoal/internal/text/plain"
	"shoal/manager"
	"shoal/manager/plan/query"
	"shoal/manager/remote/relay"
)

// Elsewhere answers a call that is about a container of another node, or one of
// this node, whose accesses it audits. It reports whether it did: the engine
// answers the other calls.
func (e *Proxy) Elsewhere(mgr *manager.Manager, nodeID string, w http.ResponseWriter, r *http.Request) bool {
	ref, exec, ok := relay.Carries(r.Method, r.URL.Path)
	if !ok {
		return false
	}
	if mgr == nil {
		e.Original(e.logAccess(w, r, ref), r)
		return true
	}
	if exec {
		return execElsewhere(mgr, w, r, ref)
	}
	status, inspected, err := e.call(r.Context(), http.MethodGet, enginePath(r, "/containers/"+url.PathEscape(ref)+"/json"), nil)
	if err == nil && status != http.StatusNotFound {
		w = recordAccess(mgr, w, r, cmp.Or(nameOf(inspected), plain.Line(ref, maxPathBytes)))
		e.Original(w, r)
		return true
	}
	mgr.AwaitState(r.Context())
	place, err := mgr.Locate(ref)
	switch {
	case errdefs.IsNotFound(err):
		return false // the engine says so
	case err != nil:
		httperr.Write(w, err)
		return true
	}
	path := strings.Replace(r.URL.Path, "/containers/"+ref+"/", "/containers/"+place.ID+"/", 1)
	if place.NodeID == nodeID {
		w = recordAccess(mgr, w, r, place.ID)
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = path, ""
		e.Original(w, r)
		return true
	}
	RelayTo(mgr, place, path, w, r)
	return true
}

// RelayTo has the node of a container serve r at path.
func RelayTo(mgr *manager.Manager, place query.Place, path string, w http.ResponseWriter, r *http.Request) {
	w = recordAccess(mgr, w, r, place.ID)
	mgr.Relay().Serve(w, r, target(r, place, path), tellExec(r, place.NodeID)) //nolint:bodyclose // nothing is opened here
}

// SplitExecID splits the ID of a relayed exec into those of its node and of the engine's exec.
func SplitExecID(ref string) (nodeID, execID string, ok bool) {
	nodeID, execID, ok = strings.Cut(ref, execSeparator)
	return nodeID, execID, ok && id.Valid(nodeID)
}

func target(r *http.Request, p query.Place, path string) relay.Target {
	return relay.Target{NodeID: p.NodeID, Name: p.Node, Path: enginePath(r, path), Query: r.URL.RawQuery, TTY: p.TTY}
}

// execSeparator stands between the node and the engine's id in the id of an exec
// on another node: any manager can tell from it where the exec is.
const execSeparator = "-"

// tellExec puts the node into the id of an exec that has been created; nil: the
// call is another one.
func tellExec(r *http.Request, nodeID string) func(*http.Response) error {
	if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/exec") {
		return nil
	}
	return func(answer *http.Response) error {
		if answer.StatusCode != http.StatusCreated {
			return nil
		}
		answer.Body = http.MaxBytesReader(nil, answer.Body, 1<<20)
		return rewriteBody(answer, func(body []byte) ([]byte, error) {
			var created map[string]any
			if err := json.Unmarshal(body, &created); err != nil {
				return nil, err
			}
			if id, ok := created["Id"].(string); ok {
				created["Id"] = nodeID + execSeparator + id
			}
			return json.Marshal(created)
		})
	}
}

// execElsewhere answers a call about an exec whose id names its node.
func execElsewhere(mgr *manager.Manager, w http.ResponseWriter, r *http.Request, ref string) bool {
	nodeID, execID, ok := SplitExecID(ref)
	if !ok {
		return false
	}
	place := query.Place{NodeID: nodeID, Node: mgr.NodeName(nodeID)}
	path := strings.Replace(r.URL.Path, "/exec/"+ref+"/", "/exec/"+execID+"/", 1)
	mgr.Relay().Serve(w, r, target(r, place, path), nil)
	return true
}

// ForwardPort makes a connection to a port of a container, on whatever node it
// runs.
func ForwardPort(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) {
	place, err := mgr.Locate(r.PathValue("container"))
	if err != nil {
		httperr.Write(w, err)
		return
	}
	ForwardTo(mgr, place, w, r)
}

// ForwardTo connects the client to the port that r names.
func ForwardTo(mgr *manager.Manager, place query.Place, w http.ResponseWriter, r *http.Request) {
	w = recordAccess(mgr, w, r, place.ID)
	mgr.Relay().Serve(w, r, relay.Target{
		NodeID: place.NodeID, Name: place.Node, TTY: true, // what is not framed
		Path: "/containers/" + place.ID + "/forward", Query: url.Values{"port": {r.URL.Query().Get("port")}}.Encode(),
	}, nil)
}
