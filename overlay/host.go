package overlay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/tick"
	"shoal/internal/wakeup"
	"shoal/overlay/check"
	"shoal/overlay/filter"
	"shoal/overlay/firewall"
	"shoal/overlay/sandbox"
)

const (
	// firewallQuiet batches rule changes: each check runs iptables-save.
	firewallQuiet = 700 * time.Millisecond
	// pollPeriod is for changes that the kernel does not announce: iptables-legacy
	// rules, and host programs that release a published port.
	pollPeriod = 3 * time.Second
)

func firewallConfig() firewall.Config {
	return firewall.Config{
		Prefix: "shoal", BridgePrefix: "shoalb", IngressPrefix: sandbox.HostPrefix,
		MeshLink: MeshLink, TunnelLink: TunnelLink, TunnelVXLAN: SealedPort, ProbePort: check.EchoPort,
	}
}

// prepareHost runs before the first fabric is applied. Failures are logged, and
// reported by doctor, but do not stop tasks that do not depend on them.
func (p *Plane) prepareHost(ctx context.Context) {
	if err := check.LoadModules(ctx); err != nil {
		p.log.Error("cannot load a kernel module; virtual IPs will not work on this node", "error", err)
	}
	if _, err := p.ensureFirewall(ctx); err != nil {
		p.log.Error("cannot add exceptions to the host firewall", "error", err)
	}
}

func (p *Plane) ensureFirewall(ctx context.Context) ([]string, error) {
	p.firewall.Lock()
	defer p.firewall.Unlock()
	c := firewallConfig()
	c.ClusterPort = p.cfg.ClusterPort
	c.GossipPort = p.cfg.GossipPort
	p.mu.Lock()
	c.DataPort = uint16(cmp.Or(p.known.Config.Port, DefaultPort)) //nolint:gosec // a port
	p.mu.Unlock()
	return firewall.Ensure(ctx, c)
}

// firewallVersion changes whenever the host's firewall, or the exceptions that it needs, may have changed.
type firewallVersion struct {
	isKnown    bool
	generation uint32
	dataPort   int
}

func (p *Plane) firewallVersion() firewallVersion {
	generation, err := filter.Generation()
	isKnown := err == nil && !firewall.NeedsPolling()
	p.mu.Lock()
	defer p.mu.Unlock()
	return firewallVersion{isKnown: isKnown, generation: generation, dataPort: p.known.Config.Port}
}

// keepFirewall restores the exceptions in the host's firewall until ctx ends.
func (p *Plane) keepFirewall(ctx context.Context, changed <-chan struct{}) error {
	var checked firewallVersion
	for {
		period := auditPeriod
		if firewall.NeedsPolling() {
			period = pollPeriod
		}
		select {
		case <-changed:
		case <-tick.After(period):
			if version := p.firewallVersion(); version.isKnown && version == checked {
				continue // a check would start several programs
			}
		case <-ctx.Done():
		}
		select {
		case <-time.After(firewallQuiet):
		case <-ctx.Done():
			return ctx.Err()
		}
		checked = p.firewallVersion()
		added, err := p.ensureFirewall(ctx)
		checked.isKnown = checked.isKnown && err == nil
		if ctx.Err() == nil {
			p.metrics.repaired.Add(float64(len(added)))
			p.say(finding{repaired: added}, err)
		}
	}
}

// PortConflicts returns the published ports that are left to programs on this
// host, as "tcp/8080".
func (p *Plane) PortConflicts() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conflicts
}

// IsUnfiltered reports whether the kernel refuses the filter of source addresses.
func (p *Plane) IsUnfiltered() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isUnfiltered
}

// HostPortsBound tells the plane that the engine publishes these ports for a task, so
// that UDP clients that were already sending reach it. It does not block.
func (p *Plane) HostPortsBound(ports []swarm.PortConfig) {
	for _, port := range ports {
		if port.Protocol == swarm.PortConfigProtocolUDP {
			p.parts.filter.HandOver(uint16(port.PublishedPort)) //nolint:gosec // a port
		}
	}
}

// noteHost records the port conflicts and the MTU, and reacts if they changed.
func (p *Plane) noteHost(f finding) {
	if f.mtu == 0 {
		return // the round did not finish
	}
	p.mu.Lock()
	resized := p.mtu != 0 && (p.mtu != f.mtu || p.local != f.local)
	p.local = f.local
	changed := resized || !slices.Equal(p.conflicts, f.taken) || p.isUnfiltered != f.isUnfiltered
	p.isUnfiltered = f.isUnfiltered
	p.mtu, p.conflicts = f.mtu, f.taken
	p.mu.Unlock()
	if resized {
		wakeup.Send(p.wake)
	}
	if changed && p.cfg.OnHostChange != nil {
		p.cfg.OnHostChange()
	}
}
