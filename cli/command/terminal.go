package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/docker/docker/api/types/container"
	"github.com/moby/term"
)

// Terminal is what the user sits at.
type Terminal struct {
	In, out uintptr
	Is      bool // standard input is one
	OutIs   bool
}

// Terminal detects whether standard input and output are terminals.
func (s *Shell) Terminal() Terminal {
	var t Terminal
	if f, ok := s.In.(*os.File); ok {
		t.In, t.Is = f.Fd(), term.IsTerminal(f.Fd())
	}
	if f, ok := s.Out.(*os.File); ok {
		t.out, t.OutIs = f.Fd(), term.IsTerminal(f.Fd())
	}
	return t
}

// Raw hands keys on as they are pressed, until back is called.
func (t Terminal) Raw() (back func(), err error) {
	if !t.Is {
		return func() {}, nil
	}
	before, err := term.SetRawTerminal(t.In)
	if err != nil {
		return nil, err
	}
	return func() { _ = term.RestoreTerminal(t.In, before) }, nil
}

// Follow tells the size of the terminal, and again when it changes.
func (t Terminal) Follow(ctx context.Context, resize func(context.Context, container.ResizeOptions) error) {
	changed, stop := resizeEvents()
	defer stop()
	var last term.Winsize
	for {
		if size, err := term.GetWinsize(t.out); err == nil && *size != last {
			if resize(ctx, container.ResizeOptions{Height: uint(size.Height), Width: uint(size.Width)}) == nil { // it has ended, if it fails
				last = *size
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// ReadSecret reads a line from standard input. On a terminal, it prompts and hides the input.
func (s *Shell) ReadSecret(ctx context.Context, prompt string) (string, error) {
	if t := s.Terminal(); t.Is {
		state, err := term.SaveState(t.In)
		if err != nil {
			return "", err
		}
		if err := term.DisableEcho(t.In, state); err != nil {
			return "", err
		}
		defer func() {
			_ = term.RestoreTerminal(t.In, state) // nothing else could restore it
			fmt.Fprintln(s.Err)
		}()
		fmt.Fprint(s.Err, prompt)
	}
	lines := bufio.NewScanner(s.In)
	done := make(chan error, 1)
	go func() { // a read cannot be interrupted; after Ctrl-C it ends with the process
		lines.Scan()
		done <- lines.Err()
	}()
	select {
	case err := <-done:
		if errors.Is(err, bufio.ErrTooLong) {
			err = errors.New("the first line of standard input has more than 64 KiB: give only the token or key")
		}
		return lines.Text(), err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
