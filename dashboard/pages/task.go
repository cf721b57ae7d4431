package pages

import (
	"cmp"
	"context"
	"net/url"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/failure"
	"shoal/api/overview"
	"shoal/core/specdiff"
	"shoal/internal/text/shellword"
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

// loadTask returns the requested task, its service, and the heading of their pages.
func loadTask(ctx context.Context, r request) (task swarm.Task, service overview.Service, heading page, err error) {
	task, _, err = r.Client.TaskInspectWithRaw(ctx, url.PathEscape(r.name())) // Docker's client does not escape the ID
	if err != nil {
		return task, service, heading, err
	}
	o, err := r.Client.Overview(ctx, overview.Query{Service: task.ServiceID})
	if err != nil {
		return task, service, heading, err
	}
	service = o.Services[0]
	heading.Title = taskName(overview.Task{Service: service.Name, Slot: task.Slot, Node: task.NodeID})
	heading.Parents = []link{{Text: "Services", URL: "/services"}, {Text: service.Name, URL: objectPath("services", service.Name)}}
	return task, service, heading, nil
}

func terminalPage(ctx context.Context, r request) (page, error) {
	task, service, pg, err := loadTask(ctx, r)
	if err != nil {
		return page{}, err
	}
	if !r.Identity.CanDeploy(service.Stack) {
		return page{}, errdefs.ErrPermissionDenied.WithMessage("a terminal requires the deployer or admin role for this service")
	}
	pg.Template, pg.Script, pg.Fixed = "terminal", "terminal", true
	pg.Data = terminalData{
		Stream: objectPath("stream/terminal", task.ID), Command: command("exec", "-it", shortID(task.ID)), Shell: shellword.Join(DefaultShell()),
	}
	return pg, nil
}

type taskData struct {
	WhyID    string
	Failures []failure.Failure
	Facts    []fact
	Logs     *logsData
}

// taskPage also shows a task that was removed, as long as the history has its failure.
func taskPage(ctx context.Context, r request) (page, error) {
	history, _ := r.Client.Failures(ctx, failure.Query{Task: r.name(), Limit: maxRecent, Logs: true}) // the page is useful without it
	data := taskData{Failures: history.Failures}
	task, service, pg, err := loadTask(ctx, r)
	if errdefs.IsNotFound(err) && len(data.Failures) > 0 {
		return page{
			Title: data.Failures[0].Task, Parents: []link{{Text: "Failures", URL: "/failures"}}, Badge: badge{"removed", neutral},
			Template: "task", Data: data,
		}, nil
	}
	if err != nil {
		return page{}, err
	}
	summary := summarizeTask(ctx, r, task)
	pg.Badge, data.Facts = taskBadge(summary), taskFacts(task, summary.Node)
	data.Logs = &logsData{objectPath("stream/logs", service.ID, task.ID), command("service", "logs", "--follow", task.ID)}
	if pg.Badge.NeedsAttention() {
		data.WhyID = task.ID
	}
	if summary.State == swarm.TaskStateRunning && !summary.NodeDown && r.Identity.CanDeploy(service.Stack) {
		pg.Actions = []action{{ID: "terminal", Label: "Terminal", URL: objectPath("tasks", task.ID, "terminal"), Link: true}}
	}
	pg.Template, pg.Script, pg.Data = "task", "logs", data
	return pg, nil
}

func summarizeTask(ctx context.Context, r request, t swarm.Task) overview.Task {
	summary := overview.Task{State: t.Status.State, DesiredState: t.DesiredState, Err: t.Status.Err, Node: t.NodeID}
	if t.NodeID == "" {
		return summary
	}
	node, err := r.Client.InspectNode(ctx, t.NodeID)
	if err == nil { // a removed node is shown by its ID
		summary.Node, summary.NodeDown = node.Description.Hostname, node.Status.State == swarm.NodeStateDown
	}
	return summary
}

func taskFacts(t swarm.Task, node string) []fact {
	var facts factList
	facts.add("ID", t.ID)
	facts.add("Node", node)
	facts.add("Image", specdiff.Image(cmp.Or(t.Spec.ContainerSpec, &swarm.ContainerSpec{}).Image))
	facts.add("Container", shortID(cmp.Or(t.Status.ContainerStatus, &swarm.ContainerStatus{}).ContainerID))
	facts.add("Created", timestamp(t.CreatedAt))
	facts.add("Error", t.Status.Err)
	return facts
}
