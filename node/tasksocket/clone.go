package tasksocket

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
)

// withoutClones hides the services, tasks and containers of clones, so that no proxy or monitor takes them for those of their source.
func withoutClones(next http.Handler) http.Handler {
	mux := http.NewServeMux()
	for _, path := range []string{"/services", "/tasks", "/containers/json"} {
		mux.Handle("GET "+path, withResponse(next, writeOthers))
	}
	for _, path := range []string{"/services/{id}", "/tasks/{id}", "/containers/{id}/json"} {
		mux.Handle("GET "+path, withResponse(next, writeUnlessClone))
	}
	mux.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&eventResponse{ResponseWriter: w, write: writeOtherEvent}, asPlainJSON(r))
	})
	return dispatch(mux, next)
}

func writeOthers(w http.ResponseWriter, body []byte) error {
	var list []json.RawMessage
	if err := json.Unmarshal(body, &list); err != nil {
		return err
	}
	wire.WriteJSON(w, slices.DeleteFunc(list, isOfClone))
	return nil
}

func writeUnlessClone(w http.ResponseWriter, body []byte) error {
	if isOfClone(body) {
		httperr.Write(w, apierr.NotFound("object", "of that name"))
	} else {
		wire.WriteJSON(w, json.RawMessage(body))
	}
	return nil
}

func writeOtherEvent(w io.Writer, line []byte) error {
	if isOfClone(line) {
		return nil
	}
	_, err := fmt.Fprintf(w, "%s\n", line)
	return err
}

// isOfClone reads the labels of a service, a task, a container or an event.
func isOfClone(object json.RawMessage) bool {
	type labelled struct{ Labels map[string]string }
	var o struct {
		Labels map[string]string
		Config labelled
		Spec   struct {
			Labels        map[string]string
			ContainerSpec labelled
		}
		Actor struct{ Attributes map[string]string }
	}
	if !bytes.Contains(object, []byte(stackspec.CloneLabel)) || json.Unmarshal(object, &o) != nil {
		return false
	}
	all := []map[string]string{o.Labels, o.Config.Labels, o.Spec.Labels, o.Spec.ContainerSpec.Labels, o.Actor.Attributes}
	return slices.ContainsFunc(all, func(labels map[string]string) bool { return labels[stackspec.CloneLabel] != "" })
}
