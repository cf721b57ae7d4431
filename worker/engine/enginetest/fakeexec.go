package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/worker/engine"
)

// Exec is Engine.Exec. Of the command's words, "say TEXT" is its output and
// "exit N" how it ends; with "serve" it goes on until its container ends.
func (f *Fake) Exec(ctx context.Context, id string, o container.ExecOptions) (engine.Output, error) {
	if err := f.begin(ctx, "Exec"); err != nil {
		return engine.Output{}, err
	}
	f.mu.Lock()
	c := f.find(id)
	if c == nil {
		f.mu.Unlock()
		return engine.Output{}, noContainer(id)
	}
	if c.State != engine.Running {
		f.mu.Unlock()
		return engine.Output{}, fmt.Errorf("container %s is not running: %w", id, errdefs.ErrConflict)
	}
	c.commands = append(c.commands, o)
	ended := c.ended
	f.mu.Unlock()
	out := engine.Output{Last: wordAfter(o.Cmd, "say")}
	if slices.Contains(o.Cmd, "serve") {
		select {
		case <-ended:
			out.ExitCode = 137
		case <-ctx.Done():
			return engine.Output{}, interrupted(ctx)
		}
	}
	if slices.Contains(o.Cmd, "/unstarted") {
		return engine.Output{ExitCode: 126, Last: "executable file not found in $PATH"}, nil
	}
	if code, err := strconv.Atoi(wordAfter(o.Cmd, "exit")); err == nil {
		out.ExitCode = code
	}
	return out, nil
}

// wordAfter is the word behind another one, or empty.
func wordAfter(words []string, word string) string {
	if i := slices.Index(words, word); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

// Commands returns what was run in a container, in order.
func (f *Fake) Commands(id string) []container.ExecOptions {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.find(id); c != nil {
		return slices.Clone(c.commands)
	}
	return nil
}
