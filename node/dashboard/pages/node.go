package pages

import (
	"context"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/overview"
	"shoal/api/schedspec"
)

func nodesPage(ctx context.Context, r request) (page, error) {
	o, err := r.Client.Overview(ctx, overview.Query{})
	return page{Title: "Nodes", Template: "nodes", Data: newList(r, o.Nodes, func(n overview.Node) []string {
		return []string{n.Name, n.Addr, string(n.Role), nodeRole(n), nodeBadge(n).Text}
	})}, err
}

func nodeRole(n overview.Node) string {
	switch m := n.ManagerStatus; {
	case m != nil && m.Leader:
		return "leader"
	case m != nil && m.Standby:
		return "non-voting manager"
	}
	return string(n.Role)
}

type nodeData struct {
	Node             overview.Node
	BlockedEvictions []string
	Facts            []fact
	Tasks            taskTable
}

func nodePage(ctx context.Context, r request) (page, error) {
	o, tasks, err := loadTasks(ctx, r, overview.Query{Node: r.name()})
	if err != nil {
		return page{}, err
	}
	summary := o.Nodes[0]
	node, err := r.Client.InspectNode(ctx, summary.ID)
	var facts factList
	facts.add("ID", node.ID)
	facts.add("Role", nodeRole(summary))
	facts.add("Address", summary.Addr)
	facts.add("Platform", node.Description.Platform.OS+"/"+node.Description.Platform.Architecture)
	facts.add("Engine", node.Description.Engine.EngineVersion)
	facts.add("Labels", pairs(node.Spec.Labels)...)
	facts.add("Taints", mapped(node.Taints, schedspec.Taint.String)...)
	tasks.Terminals = r.Identity.CanDeploy("")
	return page{
		Title: summary.Name, Parents: []link{{Text: "Nodes", URL: "/nodes"}}, Badge: nodeBadge(summary), Actions: nodeActions(r, summary),
		Template: "node", Script: "charts", Data: nodeData{summary, node.BlockedEvictions, facts, tasks},
	}, err
}

func nodeActions(r request, n overview.Node) []action {
	actions := map[swarm.NodeAvailability]action{
		swarm.NodeAvailabilityActive: {
			ID: "activate", Label: "Activate", Title: "Activate " + n.Name + "?", Text: "The node accepts new tasks again.",
			Command: command("node", "update", "--availability", "active", n.Name),
		},
		swarm.NodeAvailabilityDrain: {
			ID: "drain", Label: "Drain", Title: "Drain " + n.Name + "?", Command: command("node", "drain", "--wait", n.Name), Destructive: true,
			Text: "Moves its tasks to other nodes. Each keeps running until its replacement runs. " +
				"A task whose volume is on this node waits for the node to return.",
		},
	}
	var offered []action
	for _, target := range []swarm.NodeAvailability{swarm.NodeAvailabilityActive, swarm.NodeAvailabilityDrain} {
		if a := actions[target]; target != n.Availability {
			a.URL, a.Allowed = objectPath("nodes", n.ID, a.ID), r.Identity.Unrestricted()
			offered = append(offered, a)
		}
	}
	return offered
}

func drainNode(ctx context.Context, r request) (outcome, error) {
	name, err := updateNode(ctx, r, func(n swarm.Node) error { return r.Client.DrainNode(ctx, n) })
	return outcome{Message: "Draining " + name + "."}, err
}

func activateNode(ctx context.Context, r request) (outcome, error) {
	name, err := updateNode(ctx, r, func(n swarm.Node) error {
		n.Spec.Availability = swarm.NodeAvailabilityActive
		return r.Client.NodeUpdate(ctx, n.ID, n.Version, n.Spec)
	})
	return outcome{Message: "Node " + name + " is active."}, err
}

func updateNode(ctx context.Context, r request, update func(swarm.Node) error) (hostname string, err error) {
	err = client.RetryStale(func() error {
		node, err := r.Client.InspectNode(ctx, r.name())
		if err != nil {
			return err
		}
		hostname = node.Description.Hostname
		return update(node.Node)
	})
	return hostname, err
}
