package client

import (
	"cmp"
	"context"
	"io"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/internal/dockerlog"
)

const swarmAttribute = "com.docker.swarm."

// dockerLog is the log of a service or a task at one of Docker's routes.
type dockerLog struct {
	service string
	spec    swarm.TaskSpec
	open    func(context.Context, container.LogsOptions) (io.ReadCloser, error)
}

// readDockerLogs is ReadLogs for a daemon of version 1.1 or earlier.
func (c *Client) readDockerLogs(ctx context.Context, q tasklog.Query, onLine func(tasklog.Line) error, onGap func(tasklog.Gap)) error {
	logs, err := c.findDockerLogs(ctx, q)
	if err != nil {
		return err
	}
	if q.Grep != "" || q.Revision != 0 {
		return errdefs.ErrNotImplemented.WithMessage("this manager cannot search logs: upgrade it with 'shoal cluster upgrade'")
	}
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // for the callbacks
	report := func(err error) {
		mu.Lock()
		defer mu.Unlock()
		if reading.Err() == nil {
			onGap(tasklog.Gap{Reason: tasklog.Unreadable, Message: err.Error()})
		}
	}
	send := func(lines iter.Seq[tasklog.Line]) {
		for line := range lines {
			mu.Lock()
			err := onLine(line)
			mu.Unlock()
			if err != nil {
				cancel(err)
				return
			}
		}
	}
	var inputs []tasklog.Input
	var following sync.WaitGroup
	for _, log := range logs {
		lines := c.dockerLines(reading, log, q, report)
		if q.Follow {
			following.Go(func() { send(lines) })
		} else {
			inputs = append(inputs, tasklog.Input{Lines: lines})
		}
	}
	send(tasklog.Merge(inputs))
	following.Wait()
	return context.Cause(reading)
}

func (c *Client) findDockerLogs(ctx context.Context, q tasklog.Query) (logs []dockerLog, err error) {
	var services []swarm.Service
	switch {
	case q.Task != "":
		task, _, err := c.TaskInspectWithRaw(ctx, url.PathEscape(q.Task))
		if err != nil {
			return nil, err
		}
		log := dockerLog{service: task.ServiceID, spec: task.Spec, open: func(ctx context.Context, o container.LogsOptions) (io.ReadCloser, error) {
			return c.TaskContainerLogs(ctx, task.ID, q.Container, o)
		}}
		if service, _, err := c.ServiceInspectWithRaw(ctx, task.ServiceID, swarm.ServiceInspectOptions{}); err == nil {
			log.service = service.Spec.Name
		}
		return []dockerLog{log}, nil
	case q.Stack != "":
		services, err = c.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", stackspec.Label+"="+q.Stack))})
		if err == nil && len(services) == 0 {
			err = errEmptyStack(q.Stack)
		}
	default:
		services = make([]swarm.Service, 1)
		services[0], _, err = c.ServiceInspectWithRaw(ctx, url.PathEscape(q.Service), swarm.ServiceInspectOptions{})
	}
	for _, s := range services {
		logs = append(logs, dockerLog{service: s.Spec.Name, spec: s.Spec.TaskTemplate, open: func(ctx context.Context, o container.LogsOptions) (io.ReadCloser, error) {
			return c.ServiceContainerLogs(ctx, s.ID, q.Container, o)
		}})
	}
	return logs, err
}

func dockerOptions(q tasklog.Query) container.LogsOptions {
	o := container.LogsOptions{ShowStdout: true, ShowStderr: true, Timestamps: true, Details: true, Follow: q.Follow, Tail: "all"}
	if q.Tail != nil {
		o.Tail = strconv.Itoa(*q.Tail)
	}
	if !q.Since.IsZero() {
		o.Since = q.Since.Format(time.RFC3339Nano)
	}
	if !q.Until.IsZero() {
		o.Until = q.Until.Format(time.RFC3339Nano)
	}
	return o
}

func (c *Client) dockerLines(ctx context.Context, log dockerLog, q tasklog.Query, report func(error)) iter.Seq[tasklog.Line] {
	return func(yield func(tasklog.Line) bool) {
		body, err := log.open(ctx, dockerOptions(q))
		if err != nil {
			report(err)
			return
		}
		defer body.Close()
		hasTTY := log.spec.ContainerSpec != nil && log.spec.ContainerSpec.TTY
		sources := map[string]*tasklog.Source{} // by attributes
		for e, err := range dockerlog.NewReader(body, !hasTTY, true).Entries() {
			if err != nil {
				report(err)
				return
			}
			source := sources[string(e.Attrs)]
			if source == nil {
				source = c.describeSource(ctx, log.service, string(e.Attrs))
				sources[string(e.Attrs)] = source
			}
			isInRange := q.Until.IsZero() || !e.Time.After(q.Until) // Docker's client does not send it
			if isInRange && !yield(tasklog.Line{Source: source, Time: e.Time, Stderr: e.Stderr, Text: e.Text, Partial: e.Partial}) {
				return
			}
		}
	}
}

// describeSource completes the attributes of a line with the names that can still be looked up.
func (c *Client) describeSource(ctx context.Context, service, attributes string) *tasklog.Source {
	values, _ := url.ParseQuery(strings.ReplaceAll(attributes, ",", "&")) // the valid ones are enough
	source := &tasklog.Source{
		NodeID: values.Get(swarmAttribute + "node.id"), ServiceID: values.Get(swarmAttribute + "service.id"), Service: service,
		TaskID: values.Get(swarmAttribute + "task.id"), Container: values.Get(runspec.ContainerLabel), Details: attributes,
	}
	source.ID = source.TaskID + "/" + source.Container
	if task, _, err := c.TaskInspectWithRaw(ctx, source.TaskID); err == nil {
		source.Slot = task.Slot
	}
	nodes, _ := c.NodeList(ctx, swarm.NodeListOptions{Filters: filters.NewArgs(filters.Arg("id", source.NodeID))})
	for _, node := range nodes {
		if node.ID == source.NodeID {
			source.Node = cmp.Or(node.Spec.Name, node.Description.Hostname)
		}
	}
	return source
}
