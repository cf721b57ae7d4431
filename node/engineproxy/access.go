package engineproxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"

	"shoal/api"
	"shoal/api/timeline"
	"shoal/internal/author"
	"shoal/internal/plain"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/raftstore/state"
)

const (
	maxExecBytes = 1 << 20
	maxPathBytes = 200
)

// programName excludes a script or an assignment that was given as the command.
var programName = regexp.MustCompile(`^(?:[\w.+-]*/)*([\w.+-]{1,32})$`)

// recordAccess audits a request if it reaches into a container.
func recordAccess(mgr *manager.Manager, r *http.Request, container string) {
	if record, isAccess := accessOf(r, container); isAccess {
		mgr.RecordAccess(record, container)
	}
}

// logAccess is recordAccess for a worker, which cannot write to the audit log.
func (e *Proxy) logAccess(r *http.Request, container string) {
	if record, isAccess := accessOf(r, container); isAccess {
		e.log.Info("accessed", "component", "audit", "who", record.Who, "call", record.Call, "what", record.Action+" container "+container)
	}
}

// accessOf words a request without its arguments and variables, which may be secrets.
func accessOf(r *http.Request, container string) (record state.Audit, isAccess bool) {
	action := path.Base(r.URL.Path)
	if strings.HasPrefix(r.URL.Path, api.ForwardPath) {
		action = "forward"
	}
	file := plain.Line(r.URL.Query().Get("path"), maxPathBytes)
	record.Topic = timeline.Access
	switch r.Method + " " + action {
	case "POST exec":
		record.Action = "ran " + programOf(r) + " in"
	case "POST attach":
		record.Action = "attached to"
	case "GET archive":
		record.Action = fmt.Sprintf("copied %q from", file)
	case "PUT archive":
		record.Action = fmt.Sprintf("copied files to %q in", file)
	case "POST forward":
		port, _ := strconv.ParseUint(r.URL.Query().Get("port"), 10, 16) // the node refuses another value
		record.Action = fmt.Sprintf("forwarded a connection to port %d of", port)
	case "POST kill":
		record.Topic = timeline.Kill
		record.Action = "sent a signal to"
		if signal := r.URL.Query().Get("signal"); signal == "" || signal == "9" || strings.HasSuffix(signal, "KILL") {
			record.Action = "killed"
		}
	default:
		return record, false
	}
	record.Who = author.Join(r.Header.Get(api.UserHeader), authz.CallerOf(r.Context()).String())
	record.Call = r.Method + " /containers/" + container + "/" + action
	return record, true
}

// programOf returns the name of an exec's program, and leaves the body to be read again.
func programOf(r *http.Request) string {
	head, _ := io.ReadAll(io.LimitReader(r.Body, maxExecBytes)) // the next reader gets the error too
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), r.Body), r.Body}
	var exec struct{ Cmd []string }
	if json.Unmarshal(head, &exec) == nil && len(exec.Cmd) > 0 {
		if match := programName.FindStringSubmatch(exec.Cmd[0]); match != nil {
			return match[1]
		}
	}
	return "a command"
}

// nameOf returns the name in the engine's description of a container.
func nameOf(inspected []byte) string {
	var container struct{ Name string }
	_ = json.Unmarshal(inspected, &container) // an error has no name
	return strings.TrimPrefix(container.Name, "/")
}
