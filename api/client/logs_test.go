package client_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/tasklog"
)

func logRequests(ctx context.Context, c *client.Client) map[string]error {
	// DeleteLogs reports the response as a warning.
	warning := strings.Join(c.DeleteLogs(ctx, "shop", time.Unix(60, 0)).Warnings, "\n")
	response := strings.TrimPrefix(warning, "the saved logs of stack shop were not deleted: ")
	return map[string]error{
		"GET /shoal/v1/logs?stack=shop": c.ReadLogs(ctx, tasklog.Query{Stack: "shop"}, nil, nil),

		"DELETE /shoal/v1/logs?created-at=1970-01-01T00%3A01%3A00Z&stack=shop": errdefs.ErrConflict.WithMessage(response),
	}
}

func TestDeleteLogsReportsADenial(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"message":"the token has no access to stack shop"}`, http.StatusForbidden)
	})
	deleted := c.DeleteLogs(t.Context(), "shop", time.Time{})
	const want = "the saved logs of stack shop were not deleted: Error response from daemon: the token has no access to stack shop"
	if deleted.Found || !slices.Equal(deleted.Warnings, []string{want}) {
		t.Errorf("got %+v", deleted)
	}
}
