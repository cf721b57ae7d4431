package pages

import (
	"context"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/overview"
	"shoal/api/usage"
)

const (
	// The map shows single tasks up to these sizes, and otherwise one cell for each node.
	maxDetailedNodes, maxDetailedTasks = 24, 300
	maxMapCells                        = 1000
)

type overviewData struct {
	Problems problemList

	Nodes, ReadyNodes, Managers, ReachableManagers int
	Services, ConvergedServices, FailingServices   int
	Tasks, RunningTasks                            uint64
	Reserved, Capacity                             usage.Amount
	// Failures counts those of the last day.
	Failures int
	// Scoped means that only the tasks of some stacks are counted.
	Scoped bool
	Admin  bool

	// The map has either Cards or Cells.
	Cards []nodeCard
	Cells []overview.Node
}

type nodeCard struct {
	Node  overview.Node
	Tasks []overview.Task
}

func overviewPage(ctx context.Context, r request) (page, error) {
	o, err := r.Client.Overview(ctx, overview.Query{})
	if err != nil {
		return page{}, err
	}
	data := totals(o)
	data.Scoped, data.Admin = !r.Identity.Covers(""), r.Identity.Unrestricted()
	data.Problems = r.Problems
	if data.Nodes <= maxDetailedNodes && data.Tasks <= maxDetailedTasks {
		data.Cards, err = nodeCards(ctx, r)
	} else {
		data.Cells = first(o.Nodes, maxMapCells)
	}
	return page{Title: "Overview", Template: "overview", Data: data}, err
}

func totals(o overview.Overview) overviewData {
	d := overviewData{Nodes: len(o.Nodes), Services: len(o.Services)}
	for _, n := range o.Nodes {
		if n.State == swarm.NodeStateReady {
			d.ReadyNodes++
			d.Reserved.Add(n.Reserved)
			d.Capacity.Add(n.Capacity)
		}
		if n.ManagerStatus != nil {
			d.Managers++
			if n.ManagerStatus.Reachability == swarm.ReachabilityReachable {
				d.ReachableManagers++
			}
		}
	}
	for _, s := range o.Services {
		if s.Converged {
			d.ConvergedServices++
		}
		if s.Problem != nil && s.Problem.Severity == notify.Critical {
			d.FailingServices++
		}
		d.Failures += s.Failures.LastDay
		d.RunningTasks += s.Available
		d.Tasks += s.Available
		if !isJob(s) && !s.Converged && s.Desired > s.Available {
			d.Tasks += s.Desired - s.Available // also those that have no node
		}
	}
	return d
}

func nodeCards(ctx context.Context, r request) ([]nodeCard, error) {
	o, err := r.Client.Overview(ctx, overview.Query{Limit: overview.MaxTasks})
	if err != nil {
		return nil, err
	}
	tasks := map[string][]overview.Task{}
	for _, t := range o.Tasks {
		if wanted(t) && taskBadge(t).Tone != neutral {
			tasks[t.NodeID] = append(tasks[t.NodeID], t)
		}
	}
	cards := make([]nodeCard, len(o.Nodes))
	for i, n := range o.Nodes {
		cards[i] = nodeCard{n, tasks[n.ID]}
	}
	return cards, nil
}

func loadWhy(ctx context.Context, r request) (api.Why, error) { return r.Client.Why(ctx, r.name()) }

func loadFindings(ctx context.Context, r request) ([]api.Finding, error) { return r.Client.Status(ctx) }

// clusterUsage is the total of the nodes that have reported their usage.
type clusterUsage struct {
	Used, Capacity usage.Amount
	Missing        int
}

func loadUsage(ctx context.Context, r request) (total clusterUsage, err error) {
	nodes, err := r.Client.NodeUsage(ctx)
	for _, n := range nodes {
		if n.Used == nil {
			total.Missing++
			continue
		}
		total.Used.Add(*n.Used)
		total.Capacity.Add(n.Capacity)
	}
	return total, err
}
