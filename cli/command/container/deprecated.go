package container

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/runspec"
)

// NamedLines puts before each line whose it is: what is written to it is one
// line, with its attributes.
//
// Deprecated: use [LogsFlags.Print].
type NamedLines struct {
	Out   io.Writer
	Names *TaskNames
	Flags *LogsFlags
}

// Write implements io.Writer.
func (n *NamedLines) Write(p []byte) (int, error) {
	line, stamp := p, ""
	if n.Flags.Timestamps {
		before, after, _ := bytes.Cut(line, []byte(" "))
		stamp, line = string(before)+" ", after
	}
	text, line, found := bytes.Cut(line, []byte(" "))
	details, err := url.ParseQuery(strings.ReplaceAll(string(text), ",", "&"))
	if !found || err != nil {
		return 0, fmt.Errorf("log line has no task details: %q", p)
	}
	name := n.Names.of(details.Get(attributePrefix+"task.id"), details.Get(attributePrefix+"service.id"), details.Get(attributePrefix+"node.id"))
	if container := details.Get(runspec.ContainerLabel); container != "" {
		name += " [" + container + "]"
	}
	extra := ""
	if n.Flags.Details {
		extra = shownDetails(details)
	}
	_, err = fmt.Fprintf(n.Out, "%s%s    | %s%s", stamp, name, extra, line)
	return len(p), err
}

// TaskNames turns ids into "web.1.abc@node".
//
// Deprecated: use [LogsFlags.Print].
type TaskNames struct {
	Ctx   context.Context //nolint:containedctx // of the one command that writes lines
	API   *client.Client
	Flags *LogsFlags

	names map[string]string // by task
	nodes map[string]string
}

func (t *TaskNames) of(taskID, serviceID, nodeID string) string {
	if name, ok := t.names[taskID]; ok {
		return name
	}
	if t.names == nil {
		t.names, t.nodes = map[string]string{}, map[string]string{}
	}
	name := t.task(taskID, serviceID, nodeID)
	t.names[taskID] = name
	return name
}

func (t *TaskNames) task(taskID, serviceID, nodeID string) string {
	slot, service, node := nodeID, serviceID, nodeID
	if task, _, err := t.API.TaskInspectWithRaw(t.Ctx, taskID); err == nil && task.Slot != 0 {
		slot = strconv.Itoa(task.Slot)
	}
	if !t.Flags.noResolve {
		if s, _, err := t.API.ServiceInspectWithRaw(t.Ctx, serviceID, swarm.ServiceInspectOptions{}); err == nil {
			service = s.Spec.Name
		}
		node = t.node(nodeID)
	}
	name := service + "." + slot
	if !t.Flags.noIDs {
		name += "." + t.short(taskID)
	}
	if node == nodeID {
		node = t.short(nodeID)
	}
	return name + "@" + node
}

func (t *TaskNames) short(id string) string {
	if t.Flags.noTrunc || len(id) <= 12 {
		return id
	}
	return id[:12]
}

func (t *TaskNames) node(id string) string {
	if len(t.nodes) == 0 {
		nodes, err := t.API.NodeList(t.Ctx, swarm.NodeListOptions{Filters: filters.NewArgs()})
		if err != nil {
			return id
		}
		for _, n := range nodes {
			t.nodes[n.ID] = n.Description.Hostname
			if n.Spec.Name != "" {
				t.nodes[n.ID] = n.Spec.Name
			}
		}
	}
	if name := t.nodes[id]; name != "" {
		return name
	}
	return id
}
