package pages

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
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
	Charts           chartSection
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
		Template: "node", Script: "charts", Data: nodeData{summary, node.BlockedEvictions, facts, tasks, nodeCharts(r.period(lastHour), summary.ID)},
		Problems: r.Problems.ofObject(summary.ID),
	}, err
}

func nodeActions(r request, n overview.Node) []action {
	actions := map[swarm.NodeAvailability]action{
		swarm.NodeAvailabilityActive: {
			ID: "activate", Label: "Activate", Title: "Activate " + n.Name + "?", Text: "The node accepts new tasks again.",
			Command: command("node", "update", "--availability", "active", n.Name),
		},
		swarm.NodeAvailabilityDrain: {
			ID: "drain", Label: "Drain", Title: "Drain " + n.Name + "?", Command: command("node", "drain", "--wait", n.Name) + " ",
			Confirm: n.Name, Preview: objectPath("nodes", n.ID, "drain-effects"),
			Fields: []field{{Name: "with-data", Label: "Move volumes to other nodes first", Type: "checkbox", Value: "--with-data"}},
			Text:   "Moves its tasks to other nodes. Each keeps running until its replacement runs.",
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

// drainEffects names the services that a drain would stop.
type drainEffects struct{ Movable, Pinned []string }

func loadDrainEffects(ctx context.Context, r request) (e drainEffects, _ error) {
	m, err := r.Client.InspectMaintenance(ctx, r.name())
	for _, t := range m.Staying {
		services := &e.Pinned
		if slices.ContainsFunc(m.Volumes, func(v api.MovableVolume) bool { return slices.Contains(t.Volumes, v.ID) }) {
			services = &e.Movable
		}
		if !slices.Contains(*services, t.Service) {
			*services = append(*services, t.Service)
		}
	}
	return e, err
}

// gauge is the used part of a host's memory or of a file system, in bytes.
type gauge struct {
	Name        string
	Used, Total int64
}

func loadHost(ctx context.Context, r request) (gauges []gauge, _ error) {
	nodes, err := r.Client.NodeUsage(ctx, r.name())
	if err != nil || len(nodes) == 0 || nodes[0].Host == nil {
		return nil, err
	}
	host := nodes[0].Host
	gauges = []gauge{{"Memory", host.MemoryTotal - host.MemoryAvailable, host.MemoryTotal}}
	for _, d := range host.Disks {
		gauges = append(gauges, gauge{"Disk " + d.Path, d.Total - d.Free, d.Total})
	}
	return gauges, nil
}

func drainNode(ctx context.Context, r request) (outcome, error) {
	if r.FormValue("with-data") != "" {
		_, err := r.Client.DrainWithData(ctx, r.name())
		return outcome{Message: "Moving the volumes. The node is drained when they have moved; their pages show the progress."}, err
	}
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
