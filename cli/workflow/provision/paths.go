package provision

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"shoal/cli/workflow/provision/plan"
	"shoal/internal/net/nodeaddr"
)

// AgentCommand is the hidden subcommand of `shoal cluster` that runs pathprobe.Serve.
const AgentCommand = "test-paths"

type path struct {
	from, to string
	addr     netip.Addr
}

// pathTest has an agent on each host that can run one.
type pathTest struct {
	listeners []*host
	ids       map[*host]string
	// assumed has the predicted addresses of the hosts that cannot be dialed, by name.
	assumed map[string]netip.Addr

	mu      sync.Mutex
	agents  map[*host]*probeAgent
	results map[path]probeResult
}

// untestable returns the predicted addresses of the hosts whose firewall a dry run leaves closed.
func (f *formation) untestable() map[string]netip.Addr {
	assumed := map[string]netip.Addr{}
	for _, h := range newHosts(f.all) {
		if names := h.firewallsFor(plan.ProbeRules(f.placement(h), f.placed)); f.DryRun && names != "" {
			f.progress(h, "not tested, because a dry run opens no port in %s", names)
			assumed[h.Name] = f.placement(h).Addr
		}
	}
	return assumed
}

// testPaths has every host dial the candidate addresses of the new hosts.
func testPaths(ctx context.Context, hosts []*host, assumed map[string]netip.Addr) (*pathTest, error) {
	t := &pathTest{
		listeners: newHosts(hosts), assumed: assumed,
		ids: map[*host]string{}, agents: map[*host]*probeAgent{}, results: map[path]probeResult{},
	}
	for _, h := range t.listeners {
		t.ids[h] = rand.Text()
	}
	defer func() {
		for _, agent := range t.agents {
			agent.Stop()
		}
	}()
	if err := each(hosts, func(h *host) error { return t.start(ctx, h) }); err != nil {
		return nil, err
	}
	if err := each(hosts, t.dial); err != nil {
		return nil, err
	}
	return t, nil
}

// start skips a member that cannot take part, such as one whose version has no agent.
func (t *pathTest) start(ctx context.Context, h *host) error {
	if !h.isInspected() {
		return nil
	}
	agent, err := h.startAgent(ctx, nodeaddr.Cluster, t.ids[h])
	switch {
	case err != nil && h.Member != nil:
		return nil
	case err != nil:
		return fmt.Errorf("listen on the cluster port: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.agents[h] = agent
	return nil
}

func (h *host) startAgent(ctx context.Context, port int, id string) (*probeAgent, error) {
	conn, err := h.session.Open(ctx, h.executable(), "cluster", AgentCommand)
	if err != nil {
		return nil, err
	}
	return startProbeAgent(conn, listenForProbes{Addr: fmt.Sprintf(":%d", port), ID: id})
}

func (t *pathTest) dial(from *host) error {
	agent := t.agents[from]
	if agent == nil {
		return nil
	}
	var paths []path
	var targets []probeTarget
	for _, to := range t.listeners {
		if _, isAssumed := t.assumed[to.Name]; isAssumed || to == from {
			continue
		}
		for _, addr := range to.Candidates() {
			paths = append(paths, path{from.Name, to.Name, addr})
			targets = append(targets, probeTarget{Addr: netip.AddrPortFrom(addr, nodeaddr.Cluster), ID: t.ids[to]})
		}
	}
	results, err := agent.Dial(targets)
	if err != nil {
		return fmt.Errorf("test the paths to the other hosts: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range paths {
		t.results[p] = results[i]
	}
	return nil
}

// reach takes the word of the hosts that were asked for those that could not be, and guesses if none was.
func (t *pathTest) reach(from, to plan.Host, addr netip.Addr) bool {
	if predicted, isAssumed := t.assumed[to.Name]; isAssumed {
		return addr == predicted
	}
	if result, isTested := t.results[path{from.Name, to.Name, addr}]; isTested {
		return result.Reached
	}
	for h := range t.agents {
		if h.Member != nil {
			return true
		}
	}
	return plan.Guess(from, to, addr)
}

func newHosts(hosts []*host) []*host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h.Member != nil })
}
