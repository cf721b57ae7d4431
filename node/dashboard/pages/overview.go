package pages

import (
	"cmp"
	"context"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/overview"
	"shoal/api/usage"
	"shoal/api/volumespec"
)

const (
	maxAttention = 8
	// maxExplained limits the calls of `why`, which may wait for a node. A browser has six
	// connections to a server, and the page and its other fragments need three.
	maxExplained = 3
	// The map shows single tasks up to these sizes, and otherwise one cell for each node.
	maxDetailedNodes, maxDetailedTasks = 24, 300
	maxMapCells                        = 1000
)

type overviewData struct {
	Attention      []attention
	AttentionTotal int

	Nodes, ReadyNodes, Managers, ReachableManagers int
	Services, ConvergedServices, DownServices      int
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

// attention is an object that is not in its desired state.
type attention struct {
	Kind, Name, URL string
	Badge           badge
	Message         string
	// WhyID is the ID to explain with `why`, or empty to show Message.
	WhyID string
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
	volumes, err := r.Client.ListVolumes(ctx, false)
	if err != nil {
		return page{}, err
	}
	data := totals(o)
	data.Scoped, data.Admin = len(r.Identity.Stacks) > 0, r.Identity.Unrestricted()
	items := needingAttention(o, volumes)
	data.Attention, data.AttentionTotal = first(items, maxAttention), len(items)
	for i := maxExplained; i < len(data.Attention); i++ {
		data.Attention[i].WhyID = ""
	}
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
		if isDown(s) {
			d.DownServices++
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

// needingAttention lists failures before warnings, and within each the nodes first, because
// they are the likely cause of the rest.
func needingAttention(o overview.Overview, volumes []volumespec.Volume) []attention {
	var items []attention
	for _, n := range o.Nodes {
		if b := nodeBadge(n); b.NeedsAttention() {
			items = append(items, attention{"Node", n.Name, objectPath("nodes", n.ID), b, "", n.ID})
		}
	}
	for _, s := range o.Services {
		if b := serviceBadge(s); b.NeedsAttention() {
			item := attention{"Service", s.Name, objectPath("services", s.Name), b, s.Message, s.ID}
			if lastRunFailed(s) {
				item.Kind, item.Message = "Job", s.LastRun.Message
			}
			items = append(items, item)
		}
	}
	for _, v := range volumeRows(volumes, o.Nodes) {
		if b := volumeBadge(v); b.NeedsAttention() {
			items = append(items, attention{"Volume", v.Ref, objectPath("volumes", v.ID), b, v.Message, ""})
		}
	}
	rank := map[tone]int{bad: 0, warning: 1}
	slices.SortStableFunc(items, func(a, b attention) int { return cmp.Compare(rank[a.Badge.Tone], rank[b.Badge.Tone]) })
	return items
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
