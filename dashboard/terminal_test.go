package dashboard

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/internal/net/httperr"
)

// terminalFixture has the task "t", whose commands are played by the test.
type terminalFixture struct {
	*fixture
	user     *session
	browser  *http.Client
	stop     func()
	commands chan []string
	streams  chan net.Conn
	sizes    chan string
}

func newTerminalFixture(t *testing.T, inspect string) *terminalFixture {
	t.Helper()
	f := &terminalFixture{fixture: newFixture(t), commands: make(chan []string, 1), streams: make(chan net.Conn, 1), sizes: make(chan string, 1)}
	f.user = f.newUser("ada")
	f.browser, f.stop = f.listen(f.user)
	f.daemon.HandleFunc("POST /v1.47/containers/t/exec", func(w http.ResponseWriter, r *http.Request) {
		var o container.ExecOptions
		_ = json.NewDecoder(r.Body).Decode(&o)
		f.commands <- o.Cmd
		fmt.Fprint(w, `{"Id":"e"}`)
	})
	f.daemon.HandleFunc("POST /v1.47/exec/e/start", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		fmt.Fprint(conn, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		f.streams <- conn
	})
	f.daemon.HandleFunc("POST /v1.47/exec/e/resize", func(_ http.ResponseWriter, r *http.Request) { f.sizes <- r.URL.RawQuery })
	f.daemon.HandleFunc("GET /v1.47/exec/e/json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, inspect) })
	return f
}

func (f *terminalFixture) dial(query, origin string) (*websocket.Conn, int) {
	f.t.Helper()
	options := &websocket.DialOptions{HTTPClient: f.browser, HTTPHeader: http.Header{"Origin": {origin}}}
	socket, resp, err := websocket.Dial(f.t.Context(), "ws://localhost/stream/terminal/"+query, options)
	if resp == nil {
		f.t.Fatal(err)
	}
	return socket, resp.StatusCode
}

func (f *terminalFixture) open(query string) *websocket.Conn {
	f.t.Helper()
	socket, status := f.dial(query+"&csrf="+f.user.csrf, "http://localhost")
	if socket == nil {
		f.t.Fatalf("status %d", status)
	}
	f.t.Cleanup(func() { _ = socket.CloseNow() })
	return socket
}

func expectClose(t *testing.T, socket *websocket.Conn, status websocket.StatusCode, reason string) {
	t.Helper()
	_, _, err := socket.Read(t.Context())
	if closed, _ := errors.AsType[websocket.CloseError](err); closed.Code != status || !strings.Contains(closed.Reason, reason) {
		t.Errorf("got %v, want %v with %q", err, status, reason)
	}
}

func TestTerminalRelaysBytesAndSizes(t *testing.T) {
	f := newTerminalFixture(t, `{"Pid":7,"ExitCode":3}`)
	socket := f.open("t?command=psql+-U++app+-c+'a++b'")
	if got := <-f.commands; !slices.Equal(got, []string{"psql", "-U", "app", "-c", "a  b"}) {
		t.Errorf("command %q", got)
	}
	process := <-f.streams
	_ = socket.Write(t.Context(), websocket.MessageText, []byte(`{"cols":120,"rows":40}`))
	if got := <-f.sizes; got != "h=40&w=120" {
		t.Errorf("resize %q", got)
	}
	const typed = "ls\xff\r"
	_ = socket.Write(t.Context(), websocket.MessageBinary, []byte(typed))
	_, _ = io.CopyN(process, process, int64(len(typed)))
	if kind, data, err := socket.Read(t.Context()); kind != websocket.MessageBinary || string(data) != typed {
		t.Errorf("got %v %q, %v; want the echo", kind, data, err)
	}
	process.Close()
	expectClose(t, socket, websocket.StatusNormalClosure, "exited with code 3")
}

func TestTerminalRefusesForgedRequests(t *testing.T) {
	f := newTerminalFixture(t, "")
	for _, test := range [][2]string{
		{"", "http://localhost"},
		{f.newUser("bob").csrf, "http://localhost"},
		{f.user.csrf, "http://localhost:8080"},
		{f.user.csrf, "http://other.example"},
		{f.user.csrf, "null"},
	} {
		if _, status := f.dial("t?csrf="+test[0], test[1]); status != http.StatusForbidden || len(f.commands) > 0 {
			t.Errorf("token and origin %q: status %d, %d commands", test, status, len(f.commands))
		}
	}
}

func TestTerminalExplainsFailures(t *testing.T) {
	for inspect, reason := range map[string]string{`{"ExitCode":126}`: "could not be started", `{"Running":true}`: "disconnected from the task"} {
		f := newTerminalFixture(t, inspect)
		socket := f.open("t?")
		(<-f.streams).Close()
		expectClose(t, socket, websocket.StatusInternalError, reason)
	}
	f := newTerminalFixture(t, "")
	f.daemon.HandleFunc("POST /v1.47/containers/other/exec", func(w http.ResponseWriter, _ *http.Request) {
		httperr.Write(w, errdefs.ErrPermissionDenied.WithMessage("not allowed: "+strings.Repeat("é", maxReasonBytes)))
	})
	expectClose(t, f.open("t?command=echo+'a"), websocket.StatusInternalError, "unclosed quote")
	expectClose(t, f.open("other?"), websocket.StatusInternalError, "not allowed: éé")
}

func TestTerminalHangsUp(t *testing.T) {
	for name, end := range map[string]func(*terminalFixture, *websocket.Conn){
		"tab closed":     func(_ *terminalFixture, socket *websocket.Conn) { _ = socket.CloseNow() },
		"browser frozen": func(*terminalFixture, *websocket.Conn) { time.Sleep(keepAlive + writeTimeout) },
		"logout": func(f *terminalFixture, socket *websocket.Conn) {
			f.user.end()
			expectClose(f.t, socket, websocket.StatusGoingAway, "session has ended")
		},
		"shutdown": func(f *terminalFixture, _ *websocket.Conn) { f.stop() },
		"invalid size": func(f *terminalFixture, socket *websocket.Conn) {
			_ = socket.Write(f.t.Context(), websocket.MessageText, []byte(`{"cols":-1}`))
			expectClose(f.t, socket, websocket.StatusPolicyViolation, "invalid terminal size")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newTerminalFixture(t, "")
				socket := f.open("t?")
				input := make(chan string, 1)
				go func() {
					data, _ := io.ReadAll(<-f.streams)
					input <- string(data)
				}()
				synctest.Wait()
				end(f, socket)
				time.Sleep(promptDelay)
				if synctest.Wait(); len(input) == 0 || <-input != ctrlC+ctrlD {
					t.Error("the command did not get Ctrl-C, Ctrl-D and the end of its input")
				}
			})
		})
	}
}
