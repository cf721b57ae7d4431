package controller

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/raftstore/state"
)

// tailTimeout limits how long a node that does not respond delays a controller.
const tailTimeout = 5 * time.Second

// Tail returns the last lines of a task's output.
type Tail func(ctx context.Context, t *state.Task, lines int) ([]string, error)

// Text returns the last lines of t, which may be nil, or why they cannot be read.
func (tail Tail) Text(ctx context.Context, t *state.Task, count int) string {
	if t == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, tailTimeout)
	defer cancel()
	lines, err := tail(ctx, t, count)
	if err != nil {
		lines = append(lines, fmt.Sprintf("(cannot read the logs: %v)", err))
	}
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(strings.TrimRight(line, "\r\n") + "\n")
	}
	return text.String()
}
