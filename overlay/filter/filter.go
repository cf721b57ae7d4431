// Package filter makes the nftables of a node agree with what it should have:
// one table of its own and a small one for zones.
//
// A service's address or published port is a chain that picks a backend, and an
// element of a map that leads there; so a backend that comes or goes changes one
// chain. A transaction takes effect as a whole or not at all, and connections
// that are open go on whatever is changed.
package filter

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/wakeup"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
)

// Filter changes the kernel's tables. Its methods must not be called at the
// same time as each other, but for Watch, ResetFlows, ResetUDPFlows and HandOver.
type Filter struct {
	log   *slog.Logger
	ports *ports
	flows *flows
	queue queueFunc // nil until ProbeQueues succeeds

	udpChanged chan struct{} // 1: UDP flows may lead to the wrong place
	handovers  *handovers
	tampered   atomic.Bool // Watch has seen another program change our tables

	firewallChanged atomic.Bool // see FirewallChanged

	// mu is held while the rules change. It guards ports, want and clean for ResetUDPFlows.
	mu   sync.Mutex
	want Want
	// flowsOf is the last Want whose ended connections were reset. It lags behind want while transactions fail.
	flowsOf Want
	clean   bool   // the kernel has what want says, as far as is known
	made    uint32 // generation of the ruleset after our last transaction; 0: unknown
	print   print  // of the table when it was last known to be good; nil: not taken yet
}

// New returns a Filter of the network namespace of this process.
func New(log *slog.Logger) (*Filter, error) {
	if log == nil {
		log = slog.Default()
	}
	return &Filter{log: log, ports: newPorts(), flows: newFlows(), udpChanged: make(chan struct{}, 1), handovers: newHandovers()}, nil
}

// Close gives the held ports back and leaves the tables as they are.
func (f *Filter) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ports.hold(nil, time.Now())
	return nil
}

// bufferSize lets a transaction of thousands of rules through: the library
// writes all of it before it reads an answer.
const bufferSize = 16 << 20

func dial() (*nftables.Conn, error) {
	return nftables.New(nftables.WithSockOptions(func(c *netlink.Conn) error {
		if err := c.SetReadBuffer(bufferSize); err != nil {
			return err
		}
		return c.SetWriteBuffer(bufferSize)
	}))
}

// Apply brings w into effect in one transaction. The first call, and one after
// an error, replaces the whole table; others change what differs.
func (f *Filter) Apply(w Want) (Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.want
	before, after := narrow(old, w)
	f.handovers.add(withdrawnUDP(before, after), time.Now())
	same := !f.ports.hold(w.Ports, time.Now()) && sameFrame(old, w)
	f.want = w
	var changed int
	var err error
	if f.clean && same {
		changed, err = f.change(before, after)
	} else {
		changed, err = f.replace()
	}
	if err != nil {
		return Result{}, err
	}
	f.flows.doom(ended(f.flowsOf, w), ended(w, f.flowsOf))
	f.flowsOf = w
	if redirectsUDP(before, after) {
		wakeup.Send(f.udpChanged)
	}
	return Result{Compared: changed, Taken: f.ports.taken()}, nil
}

// narrow returns two wants without most of what they have in common, so that a
// small change among many things costs little: lists come in a fixed order, so
// what differs lies between a common beginning and end.
func narrow(before, after Want) (b, a Want) {
	b, a = before, after
	b.VIPs, a.VIPs = trim(b.VIPs, a.VIPs, func(x, y VIP) bool {
		return x.Addr == y.Addr && x.Bridge == y.Bridge && x.Demand == y.Demand && x.Affinity == y.Affinity &&
			x.Canary == y.Canary && slices.Equal(x.Backends, y.Backends) && slices.Equal(x.Ports, y.Ports)
	})
	b.Ports, a.Ports = trim(b.Ports, a.Ports, func(x, y Port) bool {
		return x.Port == y.Port && x.Last == y.Last && x.Protocol == y.Protocol && x.Demand == y.Demand && x.Affinity == y.Affinity &&
			x.Canary == y.Canary && slices.Equal(x.Backends, y.Backends)
	})
	equal := func(x, y netip.Addr) bool { return x == y }
	b.Counters, a.Counters = trim(b.Counters, a.Counters, func(x, y string) bool { return x == y })
	b.Policies, a.Policies = trim(b.Policies, a.Policies, Policy.equal)
	b.Local, a.Local = trim(b.Local, a.Local, equal)
	b.Known, a.Known = trim(b.Known, a.Known, equal)
	b.Senders.Addrs, a.Senders.Addrs = trim(b.Senders.Addrs, a.Senders.Addrs, equal)
	b.Senders.MACs, a.Senders.MACs = trim(b.Senders.MACs, a.Senders.MACs, func(x, y [6]byte) bool { return x == y })
	return b, a
}

func trim[T any](a, b []T, equal func(x, y T) bool) (x, y []T) {
	for len(a) > 0 && len(b) > 0 && equal(a[0], b[0]) {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && equal(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

// sameFrame reports whether two wants differ in elements and backends alone.
func sameFrame(a, b Want) bool {
	return a.MeshBridge == b.MeshBridge && a.MeshLink == b.MeshLink && a.TunnelLink == b.TunnelLink && a.Queues == b.Queues &&
		a.GuardMesh == b.GuardMesh && (len(a.Policies) == 0) == (len(b.Policies) == 0) &&
		(len(a.Senders.Bridges) == 0) == (len(b.Senders.Bridges) == 0) &&
		a.Port == b.Port && a.SealedPort == b.SealedPort && a.Resolver == b.Resolver && slices.Equal(a.MeshPools, b.MeshPools) && slices.Equal(a.Homes, b.Homes)
}

// replace writes the whole table, whatever it contains.
func (f *Filter) replace() (changed int, err error) {
	f.clean = false
	f.tampered.Store(false)
	if err := setZones(f.want); err != nil {
		return 0, err
	}
	if err := f.rewrite((*batch).emptyTable); err != nil {
		// The kernel cannot change the hook of a chain or the type of a set.
		f.log.Warn("failed to rewrite the nftables table in place; recreating it", "error", err)
		if err := f.rewrite((*batch).recreateTable); err != nil {
			return 0, err
		}
	}
	wakeup.Send(f.udpChanged) // the rules may have been missing
	return len(f.want.VIPs) + len(f.want.Ports), nil
}

// rewrite clears the table and fills it, in one transaction.
func (f *Filter) rewrite(clearTable func(*batch)) error {
	conn, err := dial()
	if err != nil {
		return fmt.Errorf("nftables: %w", err)
	}
	b := newBatch(conn)
	b.exempt, b.queue = f.ports.exemptions(), f.queue
	clearTable(b)
	b.build(f.want)
	b.removeUnused(f.want)
	return f.commit(b)
}

// change makes the difference.
func (f *Filter) change(before, after Want) (changed int, err error) {
	had, have := targetsOf(before), targetsOf(after)
	conn, err := dial()
	if err != nil {
		return 0, fmt.Errorf("nftables: %w", err)
	}
	b := newBatch(conn)
	b.queue = f.queue
	added, removed := without(after.Counters, before.Counters), without(before.Counters, after.Counters)
	b.addCounters(added)
	for name, t := range had { // first: a new range may include their ports
		if _, still := have[name]; !still {
			b.removeTarget(t)
			changed++
		}
	}
	for name, t := range have {
		old, there := had[name]
		switch {
		case !there:
			b.addTarget(t)
		case !t.equal(old):
			b.changeTarget(t)
		default:
			continue
		}
		changed++
	}
	b.removeCounters(removed)
	changed += b.changeElements(before, after) + len(added) + len(removed)
	if changed == 0 {
		return 0, nil
	}
	return changed, f.commit(b)
}

// changeElements makes the difference in the sets.
func (b *batch) changeElements(before, after Want) (changed int) {
	had, have := elementsOf(before), elementsOf(after)
	names := maps.Clone(had)
	maps.Copy(names, have)
	for name := range names {
		changed += b.changeSet(name, had[name], have[name])
	}
	return changed
}

// changeSet makes the difference in one of them.
func (b *batch) changeSet(name string, had, have []nftables.SetElement) (changed int) {
	key := func(e nftables.SetElement) string { return string(e.Key) + "|" + string(e.Val) }
	index := func(list []nftables.SetElement) map[string]bool {
		m := make(map[string]bool, len(list))
		for _, e := range list {
			m[key(e)] = true
		}
		return m
	}
	old, now := index(had), index(have)
	gone := slices.DeleteFunc(slices.Clone(had), func(e nftables.SetElement) bool { return now[key(e)] })
	fresh := slices.DeleteFunc(slices.Clone(have), func(e nftables.SetElement) bool { return old[key(e)] })
	b.remove(name, gone)
	b.add(name, fresh)
	return len(gone) + len(fresh)
}

func (f *Filter) commit(b *batch) error {
	f.made, f.print = 0, nil
	err := b.err
	if err == nil {
		err = b.conn.Flush()
	}
	if err != nil {
		f.clean = false // some failures did commit: look again
		return fmt.Errorf("nftables: change table %s: %w", TableName, err)
	}
	f.clean = true
	if f.made, err = generation(); err != nil {
		f.made = 0
	}
	return nil
}

// Audit compares the kernel with what was last applied, and repairs it.
func (f *Filter) Audit() (Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ports.hold(f.want.Ports, time.Now()) {
		if _, err := f.replace(); err != nil {
			return Result{}, err
		}
	}
	r := Result{Compared: len(f.want.VIPs) + len(f.want.Ports) + len(f.want.Local) + len(f.want.Peers), Taken: f.ports.taken()}
	found, err := f.differences()
	if err != nil {
		return r, err
	}
	// The print does not show a change from before it was taken.
	if len(found) == 0 && f.tampered.Load() {
		found = []string{"table " + TableName + " has changed"}
	}
	r.Repaired = found
	if len(found) > 0 {
		if _, err := f.replace(); err != nil {
			return r, err
		}
		if _, err := f.differences(); err != nil { // takes the print
			return r, err
		}
	}
	return r, nil
}

// differences says how the table differs from what it was when it was good.
func (f *Filter) differences() ([]string, error) {
	if !f.clean {
		return []string{"table " + TableName + " is incomplete"}, nil
	}
	now, err := generation()
	if err != nil {
		return nil, err
	}
	if f.print != nil && now == f.made {
		return nil, nil // nobody has changed anything
	}
	seen, err := takePrint()
	if err != nil {
		return nil, err
	}
	if f.print == nil {
		if now != f.made && len(seen) == 0 {
			return []string{"table " + TableName + " missing"}, nil
		}
		if now != f.made && !seen.plausible(targetsOf(f.want)) {
			return []string{"table " + TableName + " has changed"}, nil
		}
		f.print, f.made = seen, now
		return nil, nil
	}
	if found := f.print.differences(seen); len(found) > 0 {
		return found, nil
	}
	f.made = now
	return nil, nil
}

// ended are the endpoints that are gone, and the backends that serve no more.
func ended(before, after Want) doomed {
	b, a := narrow(before, after)
	d := doomed{minus(b.Known, a.Known), minus(backendsOf(b), backendsOf(a))}
	if len(d.stopped) > 0 { // here, but perhaps not where nothing has changed
		d.stopped = minus(slices.Collect(maps.Keys(d.stopped)), backendsOf(after))
	}
	return d
}

func backendsOf(w Want) (all []netip.Addr) {
	for _, v := range w.VIPs {
		all = append(all, v.Backends...)
	}
	for _, p := range w.Ports {
		for _, b := range p.Backends {
			all = append(all, b.Addr())
		}
	}
	return all
}

func minus(a, b []netip.Addr) map[netip.Addr]bool {
	keep := make(map[netip.Addr]bool, len(b))
	for _, x := range b {
		keep[x] = true
	}
	gone := map[netip.Addr]bool{}
	for _, x := range a {
		if !keep[x] {
			gone[x] = true
		}
	}
	return gone
}

// Purge removes everything that is owned.
func Purge() error {
	conn, err := dial()
	if err != nil {
		return fmt.Errorf("nftables: %w", err)
	}
	published, _ := conn.GetSetElements(newBatch(conn).known(setPorts)) // fails if there is no table
	for _, t := range []*nftables.Table{{Name: TableName, Family: nftables.TableFamilyINet}, zonesTable()} {
		conn.AddTable(t) // so that there is one to delete
		conn.DelTable(t)
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("nftables: remove table %s: %w", TableName, err)
	}
	return purgeUDP(published)
}
