package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/containerd/errdefs"

	"shoal/internal/docker/dockerlog"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxTail bounds what is kept of one line.
const maxTail = 4 << 10

// Tail returns the last lines of the container that a task's status is about, both
// streams together. It takes as long as ctx lets it.
func (l *Logs) Tail(ctx context.Context, t *state.Task, lines int) ([]string, error) {
	v := l.Store.View()
	c := query.StatusContainer(v, t)
	stream, err := l.Open(ctx, t.NodeID, c.Ref, url.Values{
		"stdout": {"1"}, "stderr": {"1"}, "timestamps": {"1"}, "tail": {strconv.Itoa(lines)},
	})
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	var got []string
	r := dockerlog.NewReader(stream, !c.TTY, false)
	for {
		m, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return got, nil
		case err != nil:
			return got, fmt.Errorf("node %s was lost: %w", query.NodeName(v, t.NodeID), err)
		case m.Stream == dockerlog.SystemError:
			return got, errdefs.ErrUnavailable.WithMessage(fmt.Sprintf("node %s: %s", query.NodeName(v, t.NodeID), m.Text))
		}
		if len(m.Stamp) == 0 && len(got) > 0 { // a piece of a long line
			got[len(got)-1] += string(m.Text[:min(len(m.Text), max(0, maxTail-len(got[len(got)-1])))])
			continue
		}
		got = append(got, string(m.Text[:min(len(m.Text), maxTail)]))
		if len(got) > lines { // an engine that does not count
			got = got[1:]
		}
	}
}
