package engine

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"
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
