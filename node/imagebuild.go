package node

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/docker/docker/pkg/jsonmessage"

	"shoal/core/imagebuild"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
)

func buildImage(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) {
	wire.Handle(mgr.Build)(w, r)
}

// isOwnBuild reports whether shoal's CLI, of any version, builds on this node's engine. What users build with
// other clients is theirs, and is neither stopped nor removed.
func isOwnBuild(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == "/build" && strings.HasPrefix(r.UserAgent(), "shoal/")
}

// guardedBuild passes a build to the engine under the worker's guard.
func (n *Node) guardedBuild(w http.ResponseWriter, r *http.Request) {
	own := n.runningWorker()
	if own == nil {
		n.engine.Original(w, r)
		return
	}
	out := &buildResponse{ResponseWriter: w}
	err := own.GuardBuild(r.Context(), func(ctx context.Context, limits imagebuild.Limits) error {
		n.passBuild(out, withLimits(r.Clone(ctx), limits))
		return ctx.Err()
	})
	switch {
	case err == nil && out.wasAborted:
		panic(http.ErrAbortHandler)
	case err == nil:
	case !out.hasBegun:
		httperr.Write(w, err)
	default:
		_ = json.NewEncoder(w).Encode(jsonmessage.JSONMessage{Error: &jsonmessage.JSONError{Message: err.Error()}}) // the client may have left
	}
}

// passBuild leaves the response open when the request is cancelled, so that the reason can follow.
func (n *Node) passBuild(out *buildResponse, r *http.Request) {
	defer func() {
		switch cause := recover(); cause {
		case nil:
		case http.ErrAbortHandler:
			out.wasAborted = true
		default:
			panic(cause)
		}
	}()
	n.engine.Original(out, r)
}

type buildResponse struct {
	http.ResponseWriter
	hasBegun, wasAborted bool
}

func (r *buildResponse) WriteHeader(status int) {
	r.hasBegun = true
	r.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (r *buildResponse) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func withLimits(r *http.Request, limits imagebuild.Limits) *http.Request {
	query := r.URL.Query()
	query.Set("memory", strconv.FormatInt(limits.MemoryBytes, 10))
	query.Set("memswap", strconv.FormatInt(limits.MemorySwapBytes, 10))
	query.Set("cpushares", strconv.FormatInt(limits.CPUShares, 10))
	r.URL.RawQuery = query.Encode()
	return r
}
