package container

import (
	"context"
	"io"

	"github.com/docker/docker/api/types/container"

	"shoal/api/client"
	"shoal/cli/command"
)

// TaskLogs prints the log of one task. That of a task with a TTY has no prefixes.
func TaskLogs(ctx context.Context, s *command.Shell, api *client.Client, l LogsFlags, taskID string) error {
	task, _, err := api.TaskInspectWithRaw(ctx, taskID)
	if err != nil {
		return err
	}
	l.ShowStdout, l.ShowStderr, l.Raw = true, true, l.Raw || HasTTY(task.Spec)
	return swarmLogs(ctx, s, api, &l, HasTTY(task.Spec), func(o container.LogsOptions) (io.ReadCloser, error) {
		return api.TaskLogs(ctx, taskID, o)
	})
}
