package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"

	"shoal/api/client"
	"shoal/dashboard/pages"
	"shoal/internal/backoff"
	"shoal/internal/text/plain"
	"shoal/internal/text/shellword"
)

const (
	lookupTimeout = 2 * time.Second
	// detachKeys replaces Docker's default, which would hold back Ctrl-P.
	detachKeys   = "ctrl-^,ctrl-_,ctrl-^"
	ctrlC, ctrlD = "\x03", "\x04"
	// promptDelay lets a shell return to its prompt after Ctrl-C. An earlier Ctrl-D is lost.
	promptDelay    = 300 * time.Millisecond
	maxFrameBytes  = 1 << 20
	maxReasonBytes = 123 // RFC 6455
)

// terminal connects a WebSocket to a command in a task. Binary frames are terminal bytes,
// a text frame is a terminalSize, and the close reason says why the command ended.
func (s *Server) terminal(w http.ResponseWriter, r *http.Request, user *session) {
	query := r.URL.Query()
	if !sameSecret(query.Get("csrf"), user.csrf) {
		http.Error(w, invalidCSRF, http.StatusForbidden)
		return
	}
	socket, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has responded
	}
	socket.SetReadLimit(maxFrameBytes)
	t := &terminal{api: user.client, socket: socket}
	if err := t.start(r.Context(), r.PathValue("task"), query.Get("command")); err != nil {
		t.close(websocket.StatusInternalError, errorText(err))
		return
	}
	t.run(r.Context())
}

type terminalSize struct {
	Cols uint16 `json:"cols"`
	Rows uint16 `json:"rows"`
}

type terminal struct {
	api    *client.Client
	socket *websocket.Conn
	execID string
	stream types.HijackedResponse
}

// start splits command into arguments instead of passing it to a shell, which the image may not have.
func (t *terminal) start(ctx context.Context, task, command string) error {
	args, err := shellword.Split(command)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		args = pages.DefaultShell()
	}
	created, err := t.api.ContainerExecCreate(ctx, url.PathEscape(task), container.ExecOptions{
		Cmd: args, Env: []string{"TERM=xterm-256color"}, DetachKeys: detachKeys,
		Tty: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
	})
	if err != nil {
		return err
	}
	t.execID = created.ID
	t.stream, err = t.api.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{Tty: true})
	return err
}

// run returns when the command, the browser's connection or the session has ended.
func (t *terminal) run(session context.Context) {
	// Cancelling a read or write would close the WebSocket without a reason.
	ctx, cancel := context.WithCancel(context.WithoutCancel(session))
	var running sync.WaitGroup
	output, browser := make(chan error, 1), make(chan error, 2)
	running.Go(func() { output <- t.copyOutput(ctx) })
	running.Go(func() { browser <- t.copyInput(ctx) })
	running.Go(func() { browser <- t.ping(ctx) })
	select {
	case err := <-output:
		if err != nil {
			t.hangUp(ctx)
		}
		t.stream.Close()
		t.close(t.exitStatus(ctx))
	case err := <-browser:
		t.hangUp(ctx)
		t.close(websocket.StatusPolicyViolation, err.Error())
	case <-session.Done():
		t.hangUp(ctx)
		t.close(websocket.StatusGoingAway, "the dashboard session has ended")
	}
	cancel()
	running.Wait()
}

// hangUp asks the command to exit, and disconnects. The engine cannot stop an exec, and
// leaves it running when its client disconnects.
func (t *terminal) hangUp(ctx context.Context) {
	defer t.stream.Close()
	_ = t.stream.Conn.SetWriteDeadline(time.Now().Add(time.Second)) // also ends a blocked write of input
	if _, err := io.WriteString(t.stream.Conn, ctrlC); err == nil && backoff.Pause(ctx, promptDelay) == nil {
		_, _ = io.WriteString(t.stream.Conn, ctrlD) // fails if the command has ended
	}
}

func (t *terminal) copyOutput(ctx context.Context) error {
	_, err := io.Copy(messageWriter(func(data []byte) error {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		if len(data) == 0 {
			return nil
		}
		return t.socket.Write(ctx, websocket.MessageBinary, data)
	}), t.stream.Reader)
	return err
}

// copyInput returns only errors of the browser. If the command has ended, copyOutput notices.
func (t *terminal) copyInput(ctx context.Context) error {
	for {
		kind, data, err := t.socket.Read(ctx)
		if err != nil {
			return err
		}
		if kind == websocket.MessageBinary {
			_, _ = t.stream.Conn.Write(data)
			continue
		}
		var size terminalSize
		if json.Unmarshal(data, &size) != nil || size.Cols == 0 || size.Rows == 0 {
			return errors.New("invalid terminal size")
		}
		_ = t.api.ContainerExecResize(ctx, t.execID, container.ResizeOptions{Width: uint(size.Cols), Height: uint(size.Rows)})
	}
}

// ping returns when the browser no longer responds.
func (t *terminal) ping(ctx context.Context) error {
	ticker := time.NewTicker(keepAlive)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		pong, cancel := context.WithTimeout(ctx, writeTimeout)
		err := t.socket.Ping(pong)
		cancel()
		if err != nil {
			return err
		}
	}
}

func (t *terminal) exitStatus(ctx context.Context) (websocket.StatusCode, string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	exec, err := t.api.ContainerExecInspect(ctx, t.execID)
	switch {
	case err != nil:
		return websocket.StatusInternalError, "disconnected: " + errorText(err)
	case exec.Running:
		return websocket.StatusInternalError, "disconnected from the task"
	case exec.Pid == 0 && exec.ExitCode != 0:
		return websocket.StatusInternalError, "the command could not be started; the image may not contain it"
	}
	return websocket.StatusNormalClosure, fmt.Sprintf("the command exited with code %d", exec.ExitCode)
}

func (t *terminal) close(status websocket.StatusCode, reason string) {
	reason = plain.CutBytes(reason, maxReasonBytes)
	_ = t.socket.Close(status, strings.ToValidUTF8(reason, "")) // the browser may have gone
}

// messageWriter sends each write as one message.
type messageWriter func(message []byte) error

func (w messageWriter) Write(p []byte) (int, error) { return len(p), w(p) }
