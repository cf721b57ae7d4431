package node

import (
	"net/http"
	"strings"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/api/route"
	"shoal/internal/limit"
	"shoal/internal/net/httperr"
	"shoal/manager/authz"
)

// admit has a request of a worker or client wait for its turn. If it comes, done
// is to be called at the end of the request, else this has answered. Requests on
// the local socket have no certificate, and never wait.
func (n *Node) admit(w http.ResponseWriter, r *http.Request) (done func(), ok bool) {
	caller := authz.CallerOf(r.Context())
	if caller.Role == "" || caller.Role == route.Local || caller.Role == route.Manager {
		return func() {}, true // who may call what is not decided here
	}
	done, err := n.callers.Admit(r.Context(), weigh(r, caller.String()))
	if err != nil {
		w.Header().Set("Retry-After", "1")
		if r.ProtoMajor == 2 {
			w.Header().Set("Connection", "close") // whoever opens streams and resets them would not read this
		}
		httperr.WriteStatus(w, http.StatusTooManyRequests, err)
	}
	return done, err == nil
}

// weigh says what counts of a request. Bodies for the engine are passed on and
// not kept, and those over HTTP/2 are sessions.
func weigh(r *http.Request, caller string) limit.Request {
	isStream := r.URL.Path == api.ImageUploadPath || r.URL.Path == imagespec.BuildPath
	ours := r.ProtoMajor < 2 && !isStream && (isCluster(r.URL.Path) || strings.HasPrefix(r.URL.Path, "/networks"))
	return limit.Request{
		Caller: caller,
		Writes: ours && r.Method != http.MethodGet && r.Method != http.MethodHead,
		Body:   ours && r.ContentLength != 0,
	}
}
