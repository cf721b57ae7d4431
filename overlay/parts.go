package overlay

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"shoal/core/assignment"
	"shoal/overlay/dns"
	"shoal/overlay/filter"
	"shoal/overlay/hold"
	"shoal/overlay/link"
	"shoal/overlay/peerpath"
	"shoal/overlay/sandbox"
	"shoal/overlay/source"
	"shoal/overlay/tunnel"
)

// parts do the work, in the order that is safe: what keeps
// packets out comes before the devices that they come in by, the way to an
// endpoint before the rules that send something there.
type parts struct {
	cfg    Config
	links  *link.Links
	filter *filter.Filter
	source *source.Filter
	tunnel *tunnel.Tunnel
	names  *dns.Server
	namer  *namer
	holder *hold.Holder

	paths     peerpath.Tracker
	steered   *tunnel.Want // the tunnel whose peers come from paths; nil: the plan sets them
	relayed   int          // how many of them are reached through a manager
	viaTunnel atomic.Pointer[map[string]netip.Addr]
	subnets   []netip.Prefix // see facts; each audit reads them again

	addr    netip.Addr  // of this node on the underlay
	began   bool        // filter is what this process has made it
	last    filter.Want // in effect
	taken   []string    // as last found
	waiting bool        // links had to leave something out

	owners map[string]*assignment.Service // see policyOwners
	// isUnfiltered means that the last audit could not write the filter of source addresses.
	isUnfiltered bool
	holdErr      atomic.Pointer[error] // why connections cannot be held
}

// finding is what came of a round through all parts.
type finding struct {
	compared   int
	repaired   []string
	waiting    []string
	taken      []string // published ports that foreign processes hold
	newlyTaken []string
	mtu        int        // of the underlay
	local      netip.Addr // see facts

	isUnfiltered bool // see parts
}

func newParts(cfg Config) (*parts, error) {
	links, err := link.New(cfg.Log)
	if err != nil {
		return nil, fmt.Errorf("overlay links: %w", err)
	}
	rules, err := filter.New(cfg.Log)
	if err != nil {
		return nil, fmt.Errorf("overlay filter: %w", err)
	}
	names, err := dns.New(dns.Config{Standby: cfg.DNSStandby, Log: cfg.Log, Registerer: cfg.Registerer})
	if err != nil {
		return nil, fmt.Errorf("overlay resolver: %w", err)
	}
	holder, err := hold.New(hold.Config{Wake: cfg.Wake, Log: cfg.Log, Registerer: cfg.Registerer})
	if err != nil {
		return nil, err
	}
	return &parts{
		cfg: cfg, links: links, filter: rules, source: source.New(cfg.Log), tunnel: tunnel.New(cfg.Log),
		names: names, namer: &namer{}, holder: holder,
	}, nil
}

// apply brings a fabric into effect.
func (p *parts) apply(k assignment.Known, starting []hold.Task) (f finding, err error) {
	at := facts{nodeID: p.cfg.NodeID, key: p.cfg.TunnelKey, v6: HasIPv6(), routers: routerLinks()}
	at.local, at.mtu = underlay(k.Peers[p.cfg.NodeID].Addr)
	if p.subnets == nil && k.Config.Encryption != assignment.EncryptNone {
		p.subnets = HostAddresses()
	}
	at.subnets = p.subnets
	at.canHold, at.starting = p.prepareHolding(k), starting
	p.owners = policyOwners(k, p.owners)
	at.owners = p.owners
	at.routerMACs = p.source.Routers()
	w := plan(k, at)
	p.source.Set(w.source)
	names := p.namer.table(k, p.cfg.NodeID)
	guard := guarding(p.last, w.filter)
	if !p.began { // an earlier process has left devices and rules: they serve on
		guard = w.filter
		p.names.Set(names)              // queries arrive as soon as the port is bound
		guard.Resolver, _ = p.listen(k) // its address may be there already
	}
	began := p.began
	if !reflect.DeepEqual(guard, p.last) {
		if err := p.setFilter(guard, &f); err != nil {
			return f, err
		}
	}
	if err := p.setPaths(w, began); err != nil {
		return f, fmt.Errorf("tunnel: %w", err)
	}
	if err := p.setLinks(w.link, &f); err != nil {
		return f, err
	}
	if w.filter.Resolver, err = p.listen(k); err != nil {
		return f, err
	}
	p.names.Set(names)
	p.addr, f.mtu = k.Peers[p.cfg.NodeID].Addr, at.mtu
	f.local = at.local
	f.isUnfiltered = p.isUnfiltered
	if err := p.setFilter(w.filter, &f); err != nil {
		return f, err
	}
	p.holder.Set(w.hold)
	p.viaTunnel.Store(&w.viaTunnel)
	p.paths.SetEncryption(k.Config.Encryption)
	return f, nil
}

// setPaths starts to probe the peers, and configures the tunnel.
func (p *parts) setPaths(w wants, began bool) error {
	p.paths.Set(w.paths, time.Now())
	p.steered = nil
	p.relayed = 0
	if w.tunnel == nil || w.viaTunnel == nil {
		return p.setTunnel(w.tunnel, began)
	}
	p.steered = w.tunnel
	err := p.tunnel.Apply(p.steeredTunnel())
	if err == nil {
		return p.steer() // the previous process may have left sessions
	}
	if !w.isTunnelOptional {
		return err
	}
	// Its peers stay silent, which keeps the cluster from switching and is listed as a problem.
	p.cfg.Log.Error("cannot start the tunnel", "error", err)
	return nil
}

// setTunnel also removes the device of an earlier process, which this one does
// not know of.
func (p *parts) setTunnel(w *tunnel.Want, began bool) error {
	if err := p.tunnel.Apply(w); err != nil || w != nil || began {
		return err
	}
	return tunnel.Purge(TunnelLink)
}

// setLinks also looks whether what was waited for has come.
func (p *parts) setLinks(w link.Want, f *finding) error {
	got, err := p.links.Apply(w)
	if err == nil && p.waiting {
		got, err = p.links.Audit()
	}
	f.compared += got.Compared
	f.repaired, f.waiting = append(f.repaired, got.Repaired...), append(f.waiting, got.Waiting...)
	if err != nil {
		return fmt.Errorf("links: %w", err)
	}
	p.waiting = len(got.Waiting) > 0
	return nil
}

// listen has the resolver answer at this node's mesh address.
func (p *parts) listen(k assignment.Known) (netip.AddrPort, error) {
	for _, subnet := range k.Peers[p.cfg.NodeID].Mesh {
		if subnet.Addr().Is4() {
			_, _, self := MeshAddrs(subnet)
			at, err := p.names.Listen(self)
			if err != nil {
				return at, fmt.Errorf("resolver: %w", err)
			}
			return at, nil
		}
	}
	return netip.AddrPort{}, nil
}

// guarding is what the filter does before devices change: it serves as before
// and keeps out what is to be kept out before and after.
func guarding(before, after filter.Want) filter.Want {
	w := before
	w.MeshBridge, w.MeshLink, w.TunnelLink = after.MeshBridge, after.MeshLink, after.TunnelLink
	w.Port, w.SealedPort, w.Peers = after.Port, after.SealedPort, after.Peers
	w.VNIs = bothOf(before.VNIs, after.VNIs)
	w.MeshPools, w.Homes = after.MeshPools, after.Homes
	return w
}

func bothOf(a, b []uint32) []uint32 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *parts) setFilter(w filter.Want, f *finding) error {
	got, err := p.filter.Apply(w)
	if err != nil {
		p.last, p.began = filter.Want{}, false
		return fmt.Errorf("filter: %w", err)
	}
	p.last, p.began = w, true
	p.take(got, f)
	return nil
}

func (p *parts) take(got filter.Result, f *finding) {
	f.compared += got.Compared
	f.repaired = append(f.repaired, got.Repaired...)
	f.taken = got.Taken
	for _, port := range got.Taken {
		if !slices.Contains(p.taken, port) {
			f.newlyTaken = append(f.newlyTaken, port)
		}
	}
	p.taken = got.Taken
}

// audit compares everything with what was last applied. An error of one part
// does not keep the others from being looked at. Before anything was applied, it
// touches nothing: what an earlier process has left serves on.
func (p *parts) audit() (f finding, err error) {
	if !p.began {
		return f, nil
	}
	rules, filterErr := p.filter.Audit()
	p.take(rules, &f)
	repaired, tunnelErr := p.tunnel.Audit()
	f.repaired = append(f.repaired, repaired...)
	links, linkErr := p.links.Audit()
	f.compared += links.Compared
	f.repaired, f.waiting = append(f.repaired, links.Repaired...), append(f.waiting, links.Waiting...)
	p.waiting = len(links.Waiting) > 0
	repaired, ingressErr := sandbox.Repair()
	f.repaired = append(f.repaired, repaired...)
	repaired, sourceErr := p.source.Audit()
	p.isUnfiltered = sourceErr != nil
	f.isUnfiltered = p.isUnfiltered
	f.repaired = append(f.repaired, repaired...)
	f.local, f.mtu = underlay(p.addr)
	p.subnets = nil
	return f, errors.Join(filterErr, tunnelErr, linkErr, ingressErr, sourceErr)
}

func (p *parts) close(log *slog.Logger) {
	if err := errors.Join(p.filter.Close(), p.tunnel.Close(), p.holder.Close()); err != nil {
		log.Warn("data plane did not close cleanly", "error", err)
	}
}
