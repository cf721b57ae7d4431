package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/core/taskstate"
)

// loopback returns a container whose address is 127.0.0.1 in the namespace of the test.
func loopback(t *testing.T) Container {
	namespace := NewNamespace(os.Getpid(), netip.MustParseAddr("127.0.0.1"))
	t.Cleanup(namespace.Close)
	return Container{Network: namespace, PID: os.Getpid()}
}

func portOfListener(l net.Listener) uint16 { return l.Addr().(*net.TCPAddr).AddrPort().Port() }

func wantResult(t *testing.T, c Container, p runspec.Probe, want string) {
	t.Helper()
	err := c.Check(t.Context(), &p)
	failure, _ := errors.AsType[Failure](err)
	if string(failure) != want || (err == nil) != (want == "") {
		t.Errorf("%+v %+v: error %v, want failure %q", p.HTTP, p.GRPC, err, want)
	}
	wantReason := taskstate.ReasonProbe
	for phrase, reason := range map[string]taskstate.Reason{
		"connection refused": taskstate.ReasonProbeRefused, "timed out": taskstate.ReasonProbeTimeout, "command not found": taskstate.ReasonProbeCommand,
	} {
		if strings.Contains(want, phrase) {
			wantReason = reason
		}
	}
	if classify(err) != wantReason {
		t.Errorf("error %v has reason %d, want %d", err, classify(err), wantReason)
	}
}

func TestHTTP(t *testing.T) {
	var foreignRequests atomic.Int32
	foreign := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { foreignRequests.Add(1) }))
	defer foreign.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusEarlyHints) })
	mux.HandleFunc("/sick", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "password", http.StatusServiceUnavailable) })
	mux.HandleFunc("/headers", func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "shop" || r.Header.Get("X-Probe") != "1" || r.FormValue("q") != "2" || r.UserAgent() != userAgent {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	mux.HandleFunc("/endless", func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 4096))
		}
	})
	mux.HandleFunc("/garbage", func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "password\r\n\r\n")
	})
	mux.Handle("/local", http.RedirectHandler("/sick", http.StatusFound))
	mux.Handle("/loop", http.RedirectHandler("/loop", http.StatusFound))
	mux.Handle("/away", http.RedirectHandler(fmt.Sprintf("http://localhost:%d/", portOfListener(foreign.Listener)), http.StatusFound))
	plain, secure := httptest.NewServer(mux), httptest.NewTLSServer(mux)
	defer plain.Close()
	defer secure.Close()
	c := loopback(t)
	headers := []runspec.Header{{Name: "host", Value: "shop"}, {Name: "X-Probe", Value: "1"}}
	for path, want := range map[string]string{
		"": "", "headers?q=2": "", "/endless": "", "/away": "",
		"/sick": "status 503", "/local": "status 503", "/loop": "too many redirects", "/garbage": "invalid response",
	} {
		for _, server := range []*httptest.Server{plain, secure} {
			wantResult(t, c, runspec.Probe{HTTP: &runspec.HTTPProbe{Port: portOfListener(server.Listener), Path: path, TLS: server == secure, Headers: headers}}, want)
		}
	}
	wantResult(t, c, runspec.Probe{HTTP: &runspec.HTTPProbe{Port: portOfListener(plain.Listener), TLS: true}}, "the server does not use TLS")
	if foreignRequests.Load() > 0 {
		t.Error("a redirect to another host was followed")
	}
}

func TestHTTPReadsTheUpdateOrder(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["shoal-update-order"] = r.URL.Query()["order"]
		switch r.URL.Path {
		case "/sick":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/moved":
			http.Redirect(w, r, "/?"+r.FormValue("then"), http.StatusFound)
		}
	}))
	defer server.Close()
	for path, want := range map[string]bool{
		"/":                        false,
		"/?order=last":             true,
		"/?order=Last":             true,
		"/?order=first":            false,
		"/sick?order=last":         false,
		"/moved?order=last":        false,
		"/moved?then=order%3Dlast": true,
	} {
		spec := runspec.Probe{HTTP: &runspec.HTTPProbe{Port: portOfListener(server.Listener), Path: path}, Timeout: time.Minute}
		got, err := New(Config{Checker: loopback(t)}).check(t.Context(), &spec)
		if wantsFailure := path == "/sick?order=last"; got != want || (err != nil) != wantsFailure {
			t.Errorf("%s: got %t and error %v, want %t", path, got, err, want)
		}
	}
}

func TestTCPAndTimeouts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // never responds
	if err != nil {
		t.Fatal(err)
	}
	c, port := loopback(t), portOfListener(l)
	wantResult(t, c, runspec.Probe{TCP: &runspec.TCPProbe{Port: port}}, "")
	for _, p := range []runspec.Probe{{HTTP: &runspec.HTTPProbe{Port: port}}, {HTTP: &runspec.HTTPProbe{Port: port, TLS: true}}, {GRPC: &runspec.GRPCProbe{Port: port}}} {
		p.Timeout = 20 * time.Millisecond
		if _, err := New(Config{Checker: c}).check(t.Context(), &p); !errors.Is(err, Failure("timed out after 20ms")) {
			t.Errorf("%+v: %v, want a timeout", p, err)
		}
	}
	l.Close()
	wantResult(t, c, runspec.Probe{TCP: &runspec.TCPProbe{Port: port}}, "connection refused")
}

func TestCommandIsKilledAfterTimeout(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var cmd *exec.Cmd
	c := loopback(t)
	c.Exec = func(ctx context.Context, command, env []string) (int, error) {
		cmd = exec.Command(command[0], command[1:]...)
		cmd.Env, cmd.Stderr = env, new(bytes.Buffer) // Wait also waits for children that hold the pipe
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		out.Read(make([]byte, 1))
		cancel()
		return 0, ctx.Err()
	}
	if err := c.Check(ctx, &runspec.Probe{Exec: []string{"/bin/sh", "-c", "(echo; exec /bin/sleep 30) & wait"}}); err == nil {
		t.Error("the check succeeded")
	}
	if err := cmd.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("the command ended with %v, want it killed", err)
	}
}

func TestCommandThatStartsAfterItsTimeoutIsKilled(t *testing.T) {
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	var commands []*exec.Cmd
	c := loopback(t)
	c.Overdue = &Overdue{}
	c.Exec = func(ctx context.Context, _, env []string) (int, error) {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", "echo; read line")
		cmd.Env = env
		commands = append(commands, cmd)
		return 0, ctx.Err()
	}
	p := runspec.Probe{Exec: []string{"check"}}
	if err := c.Check(expired, &p); err == nil {
		t.Error("the check succeeded")
	}
	wantResult(t, c, p, "")
	var inputs []io.Closer
	for _, cmd := range commands { // the late command, and a process that a successful one has left
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		out.Read(make([]byte, 1))
		inputs = append(inputs, in)
	}
	wantResult(t, c, p, "")
	for i, want := range []string{"signal: killed", "exit status 1"} {
		inputs[i].Close()
		if err := commands[i].Wait(); err == nil || err.Error() != want {
			t.Errorf("command %d ended with %v, want %s", i, err, want)
		}
	}
}
