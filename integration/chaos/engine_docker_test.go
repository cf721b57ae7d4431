//go:build docker

package chaos

import (
	"io"
	"net"
	"net/http"
	"regexp"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// serveEngine answers as an engine without containers does, for the little that a
// daemon asks of it: a node without an engine cannot join.
func serveEngine(t *testing.T, h *lab.Host) {
	t.Helper()
	l, err := net.Listen("unix", h.DockerSocket())
	harness.Must(t, err)
	version := regexp.MustCompile(`^/v[0-9.]+/`)
	server := &http.Server{ReadHeaderTimeout: harness.Patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		w.Header().Set("Content-Type", "application/json")
		switch version.ReplaceAllString(r.URL.Path, "/") {
		case "/_ping":
			_, _ = io.WriteString(w, "OK")
		case "/events":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		case "/version":
			_, _ = io.WriteString(w, `{"ApiVersion":"1.41"}`)
		case "/info":
			_, _ = io.WriteString(w, `{"Name":"`+h.Name+`","OSType":"linux","Architecture":"x86_64","NCPU":1,"MemTotal":1073741824}`)
		case "/containers/json", "/networks", "/images/json":
			_, _ = io.WriteString(w, `[]`)
		default:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"message":"there is nothing here"}`)
		}
	})}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		_ = server.Close() // ends the streams, too
		<-served
	})
}
