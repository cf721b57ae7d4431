package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/docker/docker/api/types/container"
	timestamp "github.com/docker/docker/api/types/time"
)

// ServiceContainerLogs is ServiceLogs for one container of each task: an init container, a
// sidecar, or "main". An empty name selects all containers.
func (c *Client) ServiceContainerLogs(ctx context.Context, service, name string, o container.LogsOptions) (io.ReadCloser, error) {
	if name == "" {
		return c.ServiceLogs(ctx, service, o)
	}
	return c.namedLogs(ctx, "/services/"+url.PathEscape(service), name, o)
}

// TaskContainerLogs is [Client.ServiceContainerLogs] for one task.
func (c *Client) TaskContainerLogs(ctx context.Context, task, name string, o container.LogsOptions) (io.ReadCloser, error) {
	if name == "" {
		return c.TaskLogs(ctx, task, o)
	}
	return c.namedLogs(ctx, "/tasks/"+url.PathEscape(task), name, o)
}

func (c *Client) namedLogs(ctx context.Context, path, name string, o container.LogsOptions) (io.ReadCloser, error) {
	query := params{
		"container": name, "stdout": optional(o.ShowStdout), "stderr": optional(o.ShowStderr), "follow": optional(o.Follow),
		"timestamps": optional(o.Timestamps), "details": optional(o.Details), "tail": o.Tail,
	}
	for key, value := range map[string]string{"since": o.Since, "until": o.Until} {
		if value == "" {
			continue
		}
		var err error
		if query[key], err = timestamp.GetTimestamp(value, time.Now()); err != nil {
			return nil, fmt.Errorf("invalid value for %q: %w", key, err)
		}
	}
	resp, err := c.do(ctx, http.MethodGet, path+"/logs"+query.encode(), nil, nil)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}
