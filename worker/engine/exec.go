package engine

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/internal/backoff"
)

// Output is what became of a command in a container.
type Output struct {
	ExitCode int
	Last     string // the end of what it said, on either stream
}

// lastOutput is how much of a command's output is kept: what people read of an
// error. 512 bytes.
const lastOutput = 512

// Exec runs a command in a container that runs, and returns when it has ended.
// When ctx ends first, the command goes on without anybody who hears it.
func (e *Engine) Exec(ctx context.Context, id string, o container.ExecOptions) (Output, error) {
	o.AttachStdout, o.AttachStderr = true, true
	trace, traced := ctx.Value(execTraceKey{}).(func(int))
	if traced {
		trace(0)
	}
	cli := e.client()
	made, err := cli.ContainerExecCreate(ctx, id, o)
	if err != nil {
		return Output{}, kind(err)
	}
	stream, err := cli.ContainerExecAttach(ctx, made.ID, container.ExecAttachOptions{})
	if err != nil {
		return Output{}, kind(err)
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, stream.Close)()
	if traced {
		defer e.traceStart(ctx, made.ID, trace)()
	}
	var said tail
	_, err = stdcopy.StdCopy(&said, &said, stream.Reader)
	if ctx.Err() != nil {
		return Output{}, kind(ctx.Err())
	}
	if err != nil {
		return Output{}, kind(fmt.Errorf("read command output: %w", err))
	}
	ended, err := cli.ContainerExecInspect(ctx, made.ID)
	switch {
	case err != nil:
		return Output{}, kind(err)
	case ended.Running: // the stream has ended before the command
		return Output{}, kind(io.ErrUnexpectedEOF)
	}
	return Output{ExitCode: ended.ExitCode, Last: said.String()}, nil
}

type execTraceKey struct{}

// TraceExec returns a context in which Exec calls trace with 0 before it asks the engine, and
// with the ID of the process once that runs. A short command may end before the second call.
func TraceExec(ctx context.Context, trace func(pid int)) context.Context {
	return context.WithValue(ctx, execTraceKey{}, trace)
}

// traceStart polls for the process of a command, because the engine responds to the request to
// start it, and sends the event, before it does so.
func (e *Engine) traceStart(ctx context.Context, execID string, trace func(pid int)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() {
		wait := backoff.Backoff{Min: 100 * time.Millisecond, Max: 500 * time.Millisecond}
		for wait.Wait(ctx) == nil {
			if state, err := e.client().ContainerExecInspect(ctx, execID); err == nil && state.Pid != 0 {
				trace(state.Pid)
				return
			}
		}
	})
	return func() {
		cancel()
		polling.Wait()
	}
}

// tail keeps the end of what is written to it.
type tail struct{ kept []byte }

func (t *tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p...)
	if excess := len(t.kept) - lastOutput; excess > 0 {
		t.kept = append(t.kept[:0], t.kept[excess:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	return strings.TrimSpace(strings.ToValidUTF8(string(t.kept), ""))
}
