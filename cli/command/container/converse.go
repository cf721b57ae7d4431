package container

import (
	"context"
	"io"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/cli/command"
)

// converse joins the user and a program, until the program's end or that of
// ctx.
func converse(ctx context.Context, s *command.Shell, with types.HijackedResponse, tty, stdin bool, resize func(context.Context, container.ResizeOptions) error) error {
	t := s.Terminal()
	if tty && stdin {
		back, err := t.Raw()
		if err != nil {
			return err
		}
		defer back()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if tty && t.OutIs {
		resized := make(chan struct{})
		go func() {
			defer close(resized)
			t.Follow(ctx, resize)
		}()
		defer func() { cancel(); <-resized }()
	}
	if stdin {
		// It ends with the input, or with the process: nothing interrupts a read of a
		// terminal.
		go func() {
			_, _ = io.Copy(with.Conn, s.In) // the program has ended, if it fails
			_ = with.CloseWrite()
		}()
	}
	ended := make(chan error, 1)
	go func() {
		var err error
		if tty {
			_, err = io.Copy(s.Out, with.Reader)
		} else {
			_, err = stdcopy.StdCopy(s.Out, s.Err, with.Reader)
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		with.Close()
		<-ended //nolint:errcheck // it was broken off
		return ctx.Err()
	}
}
