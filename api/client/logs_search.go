package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
)

// ReadLogs calls onLine for the selected lines, in the order of time until it begins to follow, and onGap for
// what is missing. It ends early with the error of onLine.
func (c *Client) ReadLogs(ctx context.Context, q tasklog.Query, onLine func(tasklog.Line) error, onGap func(tasklog.Gap)) error {
	if err := q.Check(); err != nil {
		return err
	}
	resp, err := c.do(ctx, http.MethodGet, tasklog.Path+"?"+q.Values().Encode(), nil, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	decoder := tasklog.NewDecoder(resp.Body, onGap)
	for line := range decoder.Lines() {
		if err := onLine(line); err != nil {
			return err
		}
	}
	end, err := decoder.End()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("the connection was lost before the end of the log: %w", err)
	case !end.Found && q.Stack != "":
		return errdefs.ErrNotFound.WithMessage("nothing found in stack: " + q.Stack)
	case !end.Found:
		return errdefs.ErrNotFound.WithMessage("no such service or task, and no saved log of one: " + cmp.Or(q.Service, q.Task))
	}
	return nil
}

// DeleteLogs deletes the saved logs of a stack that is gone or being removed. createdAt is its CreatedAt, which an
// admin may leave out. Failures are warnings, because the logs expire anyway.
func (c *Client) DeleteLogs(ctx context.Context, stack string, createdAt time.Time) (deleted tasklog.Deleted) {
	query := params{"stack": stack}
	if !createdAt.IsZero() {
		query["created-at"] = createdAt.UTC().Format(time.RFC3339Nano)
	}
	err := c.call(ctx, http.MethodDelete, tasklog.Path+query.encode(), nil, nil, &deleted)
	if err != nil {
		deleted.Warnings = []string{fmt.Sprintf("the saved logs of stack %s were not deleted: %v", stack, err)}
	}
	return deleted
}
