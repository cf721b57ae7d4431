package problem

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/internal/backoff"
	"shoal/internal/noderpc"
	"shoal/manager/binding"
	"shoal/raftstore/state"
)

const (
	disksEvery = time.Minute
	// Proxies are asked in every round, unless that would exceed proxiesPerSecond.
	proxiesPerSecond = 50
	sampleTimeout    = 3 * time.Second
)

// samples are the last reports of the nodes that responded. They are immutable.
type samples struct {
	disks   map[string][]usage.Disk   // by node ID
	proxies map[string]ingress.Report // by node ID
	routes  map[routeKey]requestHistory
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
	var disksAt time.Time
	for pause := checkEvery; backoff.Pause(ctx, pause) == nil; {
		v := s.config.Store.View()
		next := *s.latest.Load()
		if time.Since(disksAt) >= disksEvery {
			disksAt = time.Now()
			next.disks = ask(ctx, slices.Collect(v.Nodes()), s.disks)
		}
		nodes := proxyNodes(v)
		next.proxies = ask(ctx, nodes, s.config.Proxy)
		next.routes = addRequests(v, next.routes, s.newRequests(nodes, next.proxies), time.Now())
		s.latest.Store(&next)
		pause = max(checkEvery, time.Duration(len(nodes))*time.Second/proxiesPerSecond)
	}
}

func (s *sampler) disks(ctx context.Context, nodeID string) ([]usage.Disk, error) {
	report, err := s.config.Usage(ctx, nodeID)
	return report.Host.Disks, err
}

// ask returns the reports of the nodes that respond, by ID.
func ask[T any](ctx context.Context, nodes []*state.Node, call func(context.Context, string) (T, error)) map[string]T {
	fanout := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: sampleTimeout}
	reports := map[string]T{}
	for i, reply := range noderpc.Each(ctx, fanout, func(ctx context.Context, n *state.Node) (T, error) { return call(ctx, n.ID) }) {
		if reply.Err == nil {
			reports[nodes[i].ID] = reply.Value
		}
	}
	return reports
}

func hasRoutes(v *state.View) bool {
	for range v.ServicesRouted() {
		return true
	}
	return false
}

// proxyNodes returns the nodes that should run a proxy.
func proxyNodes(v *state.View) []*state.Node {
	if !hasRoutes(v) {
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
