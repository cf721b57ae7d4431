package ingress

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/worker/ingress/proxy"
)

// A process serves one daemon at a time on its control socket. It sends one byte with its listeners, and then
// responds to each request, in JSON lines. It outlives upgrades, so other releases must understand this protocol.
type request struct {
	Table *proxy.Table `json:",omitempty"` // the process accepts connections from the first one on
	// Drain closes the listeners. The process exits after its last request, or at the latest after this time.
	Drain time.Duration `json:",omitempty"`
	// MayBeIsolated says that the daemon has no session with a manager, or no working path to the nodes of the tasks.
	MayBeIsolated bool `json:",omitempty"`
	// Stored is the ID of the last batch that the daemon has stored.
	Stored string `json:",omitempty"`
}

type response struct {
	// Waiting marks a line that responds to nothing: a request waits for a sleeping service.
	Waiting  bool             `json:",omitempty"`
	Spec     spec             `json:",omitzero"`
	Draining bool             `json:",omitempty"`
	Report   ingress.Report   `json:",omitzero"`
	Requests []usage.Requests `json:",omitempty"` // Total is since the last response
	Busy     []string         `json:",omitempty"` // see proxy.Proxy.BusyTasks
	Isolated bool             `json:",omitempty"` // see proxy.Proxy.Isolated
	Excluded bool             `json:",omitempty"` // see proxy.Proxy.Excluded
	Batch    *usage.Batch     `json:",omitempty"` // see proxy.Proxy.NextBatch
}

// spec is what cannot change without a new process.
type spec struct {
	Program string
	Ports   [2]uint16 // HTTP and HTTPS; 0: not bound
}

// arguments start a process, which inherits the listeners in the order of the ports.
type arguments struct {
	Spec             spec
	Socket, StateDir string
}

// withShortPath opens a Unix socket whose path may exceed the 108 bytes of an address.
func withShortPath[T any](path string, open func(network string, addr *net.UnixAddr) (T, error)) (socket T, err error) {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return socket, err
	}
	defer dir.Close()
	return open("unix", &net.UnixAddr{Name: fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path))})
}
