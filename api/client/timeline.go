package client

import (
	"context"
	"strings"
	"time"

	"shoal/api/timeline"
)

// History returns what has happened to one stack, or to all that the caller may see.
func (c *Client) History(ctx context.Context, q timeline.Query) (timeline.Timeline, error) {
	var kinds []string
	for _, kind := range q.Kinds {
		kinds = append(kinds, string(kind))
	}
	query := params{"stack": q.Stack, "kind": strings.Join(kinds, ","), "limit": optional(q.Limit)}
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() {
			query[name] = at.UTC().Format(time.RFC3339Nano)
		}
	}
	return get[timeline.Timeline](ctx, c, timeline.Path+query.encode())
}
