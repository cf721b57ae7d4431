package scoped

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api/access"
	"shoal/api/route"
	"shoal/core/sensitive"
	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/internal/net/wire"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/remote/relay"
	"shoal/node/engineproxy"
)

// container relays a request to the task that it names, also on this node. The engine
// never resolves the caller's reference, which could match any container.
func (s Server) container(rt route.Route, w http.ResponseWriter, r *http.Request) error {
	if strings.HasPrefix(r.URL.Path, "/exec/") {
		return s.exec(w, r)
	}
	ref := r.PathValue("id") + r.PathValue("container")
	action := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	place, err := s.locate(ref, rt.Verb == route.Exec || action == "top")
	if err != nil {
		return err
	}
	stack, _ := rbac.StackOf(s.Manager.View(), place.Task)
	switch {
	case !slices.Contains(rt.Roles, route.Viewer) && !s.Rights.CanDeploy(stack):
		return apierr.Denied("permission denied: this credential may only view container %s", ref)
	case r.PathValue("container") != "":
		engineproxy.ForwardTo(s.Manager, place, w, r)
		return nil
	case action == "json" && !s.Rights.CanDeploy(stack):
		return s.inspectRedacted(w, r, place)
	case action == "exec" && !s.Rights.For(stack).Has(access.Privileged):
		options, err := peek[struct{ Privileged bool }](w, r)
		if err != nil {
			return err
		}
		if options.Privileged {
			return apierr.Denied("permission denied: a privileged exec requires the grant %s", access.Privileged)
		}
	}
	engineproxy.RelayTo(s.Manager, place, "/containers/"+place.ID+"/"+action, w, r)
	return nil
}

// locate finds a task in scope. With control, the caller needs the grants that the task uses.
func (s Server) locate(ref string, control bool) (query.Place, error) {
	v := s.view()
	place, err := query.Locate(v, ref)
	switch {
	case errdefs.IsNotFound(err), err == nil && place.Task == nil:
		return place, errdefs.ErrNotFound.WithMessage("No such container: " + ref)
	case err == nil && control:
		err = rbac.CheckExec(v.Whole(), s.Rights, place.Task)
	}
	return place, err
}

// exec asks the node which container an exec belongs to.
func (s Server) exec(w http.ResponseWriter, r *http.Request) error {
	ref := r.PathValue("id")
	notFound := errdefs.ErrNotFound.WithMessage("No such exec instance: " + ref)
	nodeID, execID, ok := engineproxy.SplitExecID(ref)
	if !ok || strings.Trim(execID, "0123456789abcdef") != "" {
		return notFound
	}
	var found struct{ ContainerID, Name string }
	if err := s.read(r.Context(), nodeID, "/exec/"+execID+"/json", &found); err != nil {
		return notFound
	}
	if err := s.read(r.Context(), nodeID, "/containers/"+found.ContainerID+"/json", &found); err != nil {
		return notFound
	}
	place, err := s.locate(found.Name, true)
	if errdefs.IsNotFound(err) || err == nil && place.NodeID != nodeID {
		return notFound
	}
	if err == nil {
		place.TTY = false // the exec's own setting applies
		engineproxy.RelayTo(s.Manager, place, strings.Replace(r.URL.Path, ref, execID, 1), w, r)
	}
	return err
}

// inspectRedacted hides what the cluster's view hides from viewers.
func (s Server) inspectRedacted(w http.ResponseWriter, r *http.Request, place query.Place) error {
	var c container.InspectResponse
	if err := s.read(r.Context(), place.NodeID, "/containers/"+place.ID+"/json", &c); err != nil {
		return err
	}
	wire.WriteJSON(w, sensitive.Hide(c))
	return nil
}

func (s Server) read(ctx context.Context, nodeID, path string, into any) error {
	body, err := s.Manager.Relay().Open(ctx, relay.Target{NodeID: nodeID, Name: s.Manager.NodeName(nodeID), Path: path})
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(body).Decode(into)
}

// peek decodes the body of a request, and leaves it to be read again.
func peek[T any](w http.ResponseWriter, r *http.Request) (value T, err error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit.Body))
	if err != nil {
		return value, apierr.Invalid("read body: %v", err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if err := json.Unmarshal(body, &value); err != nil {
		return value, apierr.Invalid("invalid JSON: %v", err)
	}
	return value, nil
}
