package container

import (
	"context"

	"shoal/api/client"
	"shoal/cli/command"
)

// TaskLogs prints the log of one task. That of a task with a TTY has no prefixes.
func TaskLogs(ctx context.Context, s *command.Shell, api *client.Client, l LogsFlags, taskID string) error {
	task, _, err := api.TaskInspectWithRaw(ctx, taskID)
	if err != nil {
		return err
	}
	q, err := l.Query()
	if err != nil {
		return err
	}
	q.Task = task.ID
	l.Raw = l.Raw || HasTTY(task.Spec)
	return l.Print(ctx, s, api, q)
}
