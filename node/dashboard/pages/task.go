package pages

import (
	"cmp"
	"context"
	"net/url"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/overview"
	"shoal/api/stackspec"
	"shoal/internal/shellword"
)

// taskTable is one page of tasks.
type taskTable struct {
	Rows  []overview.Task
	Pager pager
	// Terminals links the running tasks to their terminals.
	Terminals bool
}

// loadTasks returns an overview with the requested page of tasks, or with the last page if
// there are fewer.
func loadTasks(ctx context.Context, r request, q overview.Query) (overview.Overview, taskTable, error) {
	q.Offset, q.Limit = r.offset(), pageSize
	o, err := r.Client.Overview(ctx, q)
	if last := lastOffset(o.TotalTasks); err == nil && q.Offset > last {
		q.Offset = last
		o, err = r.Client.Overview(ctx, q)
	}
	return o, taskTable{Rows: o.Tasks, Pager: newPager(r, q.Offset, o.TotalTasks)}, err
}

// taskName returns SERVICE.SLOT, or SERVICE.NODE for a task without a slot.
func taskName(t overview.Task) string {
	if t.Slot == 0 {
		return t.Service + "." + cmp.Or(t.Node, "0")
	}
	return t.Service + "." + strconv.Itoa(t.Slot)
}

// DefaultShell returns the command of a terminal for which the user has entered none.
func DefaultShell() []string {
	return []string{"sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"}
}

type terminalData struct {
	Stream string
	// Command is completed by Shell, or by what the user enters.
	Command, Shell string
}

func terminalPage(ctx context.Context, r request) (page, error) {
	// Docker's client does not escape the ID.
	task, _, err := r.Client.TaskInspectWithRaw(ctx, url.PathEscape(r.name()))
	if err != nil {
		return page{}, err
	}
	service, _, err := r.Client.InspectService(ctx, task.ServiceID, swarm.ServiceInspectOptions{})
	if err != nil {
		return page{}, err
	}
	if !r.Identity.CanDeploy(service.Spec.Labels[stackspec.Label]) {
		return page{}, errdefs.ErrPermissionDenied.WithMessage("a terminal requires the deployer or admin role for this service")
	}
	name := taskName(overview.Task{Service: service.Spec.Name, Slot: task.Slot, Node: task.NodeID})
	return page{
		Title: name, Parents: []link{{Text: "Services", URL: "/services"}, {Text: service.Spec.Name, URL: objectPath("services", service.Spec.Name)}},
		Template: "terminal", Script: "terminal", Fixed: true,
		Data: terminalData{
			Stream: objectPath("stream/terminal", task.ID), Command: command("exec", "-it", shortID(task.ID)), Shell: shellword.Join(DefaultShell()),
		},
	}, nil
}
