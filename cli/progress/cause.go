package progress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/format"
	"shoal/internal/text/plain"
)

// causeTimeout is longer than a manager waits for the task's node.
const causeTimeout = 7 * time.Second

// printCause prints the output and the status of the task that has kept a service from converging.
func printCause(ctx context.Context, w io.Writer, api *client.Client, service *swarm.Service) {
	ctx, cancel := context.WithTimeout(ctx, causeTimeout)
	defer cancel()
	cause, err := api.ServiceFailure(ctx, service.ID, changedAt(service))
	if err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintf(w, "Cannot read the output of the failed task: %v\n", err)
	}
	if cause.TaskID == "" {
		return
	}
	if cause.Logs != "" {
		format.WriteLastLogs(w, cause.TaskID, service.Spec.Name, cause.Logs)
	}
	fmt.Fprintf(w, "Last status of task %s: %s\n", cause.Task, plain.Line(cause.Message, 0))
}

// changedAt returns when the change that is being waited for began, by the managers' clock.
func changedAt(service *swarm.Service) time.Time {
	switch u := service.UpdateStatus; {
	case u != nil && u.StartedAt != nil && u.CompletedAt == nil:
		return *u.StartedAt
	case u == nil && service.PreviousSpec == nil:
		return service.CreatedAt
	}
	return service.UpdatedAt
}
