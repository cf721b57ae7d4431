package problem

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/tick"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	disksEvery = time.Minute
	pathsEvery = 10 * time.Second
	// Proxies are asked in every round, unless that would exceed proxiesPerSecond.
	proxiesPerSecond = 50
	sampleTimeout    = 3 * time.Second
)

// samples are the last reports of the nodes that responded. They are immutable.
type samples struct {
	disks        map[string][]usage.Disk   // by node ID
	proxies      map[string]ingress.Report // by node ID
	routes       map[routeKey]requestHistory
	paths        map[string]assignment.PathReport // by node ID
	certificates map[string]assignment.Validity   // by node ID
}

// sampler asks the nodes beside the rounds, so that a slow node delays no problem.
type sampler struct {
	config Config
	latest atomic.Pointer[samples]
	// counted are the last totals of each node, also of one that has not responded since.
	counted map[string]map[string]ingress.Traffic
}

func newSampler(c Config) *sampler {
	s := &sampler{config: c}
	s.latest.Store(&samples{})
	return s
}

func (s *sampler) run(ctx context.Context) {
	var disksAt, pathsAt time.Time
	ctx = noderpc.AsPoll(ctx)
	for pause := checkEvery; tick.Wait(ctx, pause) == nil; {
		v := s.config.Store.View()
		next := *s.latest.Load()
		if time.Since(disksAt).Round(time.Second) >= disksEvery {
			disksAt = time.Now()
			next.disks = ask(ctx, slices.Collect(v.Nodes()), s.disks)
			if s.config.Certificate != nil {
				next.certificates = ask(ctx, slices.Collect(v.Nodes()), s.config.Certificate)
			}
		}
		pathsPause := max(pathsEvery, time.Duration(v.NodeCount())*time.Second/proxiesPerSecond)
		if s.config.Paths != nil && v.NodeCount() > 1 && time.Since(pathsAt).Round(time.Second) >= pathsPause {
			pathsAt = time.Now()
			next.paths = ask(ctx, slices.Collect(v.Nodes()), s.config.Paths)
		}
		nodes := proxyNodes(v)
		next.proxies = ask(ctx, nodes, s.config.Proxy)
		next.routes = addRequests(v, next.routes, s.newRequests(nodes, next.proxies), time.Now())
		s.latest.Store(&next)
		pause = max(checkEvery, time.Duration(len(nodes))*time.Second/proxiesPerSecond)
	}
}

func (s *sampler) disks(ctx context.Context, n *state.Node) ([]usage.Disk, error) {
	report, err := s.config.Usage(ctx, n.ID)
	return report.Host.Disks, err
}

// ask returns the reports of the nodes that respond, by ID.
func ask[T any](ctx context.Context, nodes []*state.Node, call func(context.Context, *state.Node) (T, error)) map[string]T {
	fanout := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: sampleTimeout}
	reports := map[string]T{}
	for i, reply := range noderpc.Each(ctx, fanout, call) {
		if reply.Err == nil {
			reports[nodes[i].ID] = reply.Value
		}
	}
	return reports
}

// proxyNodes returns the nodes that should run a proxy.
func proxyNodes(v *state.View) []*state.Node {
	if !v.HasRoutes() {
		return nil
	}
	return v.IngressNodes()
}

// newRequests returns what the proxies have counted since their previous reports. A first report only sets the baseline.
func (s *sampler) newRequests(nodes []*state.Node, reports map[string]ingress.Report) map[routeKey]ingress.Outcomes {
	added := map[routeKey]ingress.Outcomes{}
	counted := make(map[string]map[string]ingress.Traffic, len(nodes))
	for _, n := range nodes {
		before, hasBaseline := s.counted[n.ID]
		report, hasResponded := reports[n.ID]
		if !hasResponded {
			if hasBaseline {
				counted[n.ID] = before
			}
			continue
		}
		counted[n.ID] = report.Services
		if !hasBaseline {
			continue
		}
		for serviceID, traffic := range report.Services {
			for match, total := range traffic.Routes {
				key := routeKey{serviceID: serviceID, match: match}
				added[key] = added[key].Plus(total.Since(before[serviceID].Routes[match]))
			}
		}
	}
	s.counted = counted
	return added
}
