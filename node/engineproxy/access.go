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
	"shoal/internal/text/author"
	"shoal/internal/text/plain"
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

// recordAccess audits a request if it reaches into a container. The response must go to the returned writer.
func recordAccess(mgr *manager.Manager, w http.ResponseWriter, r *http.Request, container string) http.ResponseWriter {
	record, attempt := accessOf(r, container)
	if attempt == "" {
		return w
	}
	return &accessWriter{ResponseWriter: w, succeeded: mgr.RecordAccess(record, attempt, container)}
}

// logAccess is recordAccess for a worker, which cannot write to the audit log.
func (e *Proxy) logAccess(w http.ResponseWriter, r *http.Request, container string) http.ResponseWriter {
	record, attempt := accessOf(r, container)
	if attempt == "" {
		return w
	}
	log := func(action string) {
		e.log.Info("accessed", "component", "audit", "who", record.Who, "call", record.Call, "what", action+" container "+container)
	}
	log(attempt)
	return &accessWriter{ResponseWriter: w, succeeded: func() { log(record.Action) }}
}

// accessOf words a request without its arguments and variables, which may be secrets.
// attempt is the action before it has succeeded, or "" if the request is no access.
func accessOf(r *http.Request, container string) (record state.Audit, attempt string) {
	action := path.Base(r.URL.Path)
	if strings.HasPrefix(r.URL.Path, api.ForwardPath) {
		action = "forward"
	}
	file := plain.Line(r.URL.Query().Get("path"), maxPathBytes)
	record.Topic = timeline.Access
	switch r.Method + " " + action {
	case "POST exec":
		program := programOf(r)
		attempt = "run " + program + " in"
		record.Action = "ran " + program + " in"
	case "POST attach":
		attempt = "attach to"
		record.Action = "attached to"
	case "GET archive":
		attempt = fmt.Sprintf("copy %q from", file)
		record.Action = fmt.Sprintf("copied %q from", file)
	case "PUT archive":
		attempt = fmt.Sprintf("copy files to %q in", file)
		record.Action = fmt.Sprintf("copied files to %q in", file)
	case "POST forward":
		port, _ := strconv.ParseUint(r.URL.Query().Get("port"), 10, 16) // the node refuses another value
		attempt = fmt.Sprintf("forward a connection to port %d of", port)
		record.Action = fmt.Sprintf("forwarded a connection to port %d of", port)
	case "POST kill":
		record.Topic = timeline.Kill
		attempt = "send a signal to"
		record.Action = "sent a signal to"
		if signal := r.URL.Query().Get("signal"); signal == "" || signal == "9" || strings.HasSuffix(signal, "KILL") {
			attempt = "kill"
			record.Action = "killed"
		}
	default:
		return record, ""
	}
	record.Who = author.Join(r.Header.Get(api.UserHeader), authz.CallerOf(r.Context()).String())
	record.Call = r.Method + " /containers/" + container + "/" + action
	return record, "tried to " + attempt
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
