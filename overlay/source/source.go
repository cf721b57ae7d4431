// Package source drops the frames that a container sends onto an overlay from an address that is not its own.
// It owns the nftables table shoal_sources, and learns whose each bridge port is from the port's alias.
//
// No port may use an address that has another owner, which holds from a container's first frame. A container may
// otherwise route for others, unless its network has a policy: then its port is confined to its own addresses.
package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"syscall"

	"github.com/google/nftables"
	socket "github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"shoal/internal/wakeup"
	"shoal/overlay/nlwatch"
)

// bufferBytes holds the whole table, which is sent as one message.
const bufferBytes = 16 << 20

// Want is what the ports' aliases do not say.
type Want struct {
	// Addrs and MACs belong to no container of this node.
	Addrs []netip.Addr
	MACs  [][6]byte
	// Confined are the subnets in which containers may send only from their own addresses.
	Confined []netip.Prefix
}

// Filter keeps the table. It is safe for concurrent use.
type Filter struct {
	log     *slog.Logger
	changed chan struct{} // 1: want or ports

	mu    sync.Mutex
	want  *Want        // nil until Set
	ports map[int]port // by index; nil: they must be listed

	writing sync.Mutex
	written elements // nil: the table must be replaced
}

// New returns a Filter that does nothing until Run and Set.
func New(log *slog.Logger) *Filter { return &Filter{log: log, changed: make(chan struct{}, 1)} }

// Set does not wait for the kernel.
func (f *Filter) Set(w Want) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.want = &w
	wakeup.Send(f.changed)
}

// Run follows Set and the ports until ctx ends. It calls onRouters, which must not block, when Routers has changed.
func (f *Filter) Run(ctx context.Context, onRouters func()) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return nlwatch.Repeat(ctx, f.log, f.watch, f.forgetPorts) })
	g.Go(func() error {
		var routers [][6]byte
		for {
			select {
			case <-f.changed:
			case <-ctx.Done():
				return errors.Join(ctx.Err(), f.release())
			}
			if err := f.update(); err != nil {
				f.log.Debug("failed to filter source addresses", "error", err) // the next audit repairs and reports it
			}
			if now := f.Routers(); !slices.Equal(now, routers) {
				routers = now
				onRouters()
			}
		}
	})
	return g.Wait()
}

// Audit replaces the table if it is not as it was written, and then says so.
func (f *Filter) Audit() (repaired []string, err error) {
	f.writing.Lock()
	if f.written != nil && !hasTable(new(nftables.Conn), f.written) {
		f.written = nil
		repaired = []string{"table " + TableName + " has changed"}
	}
	f.writing.Unlock()
	return repaired, f.update()
}

func (f *Filter) watch(ctx context.Context, relist func()) error {
	events, err := nl.Subscribe(unix.NETLINK_ROUTE, unix.RTNLGRP_LINK)
	if err != nil {
		return fmt.Errorf("subscribe to changes of links: %w", err)
	}
	relist()
	return nlwatch.Receive(ctx, events, func(messages []syscall.NetlinkMessage) {
		for _, m := range messages {
			f.record(m)
		}
	})
}

func (f *Filter) record(m syscall.NetlinkMessage) {
	link, err := netlink.LinkDeserialize(nil, m.Data)
	if err != nil || nl.DeserializeIfInfomsg(m.Data).Family == unix.AF_BRIDGE { // a bridge's messages have no alias
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	index := link.Attrs().Index
	old, wasPort := f.ports[index]
	p, isPort := portOf(link.Attrs())
	isPort = isPort && m.Header.Type == unix.RTM_NEWLINK
	switch {
	case f.ports == nil, !isPort && !wasPort, isPort && reflect.DeepEqual(p, old):
		return
	case isPort:
		f.ports[index] = p
	default:
		delete(f.ports, index)
	}
	wakeup.Send(f.changed)
}

func (f *Filter) forgetPorts() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ports = nil
	wakeup.Send(f.changed)
}

// wanted returns nil before the first Set.
func (f *Filter) wanted() (elements, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.want == nil {
		return nil, nil
	}
	if err := f.listPorts(); err != nil {
		return nil, err
	}
	return elementsOf(*f.want, f.ports), nil
}

// Routers returns the MAC addresses of the ports that are not confined; see NextAlias.
func (f *Filter) Routers() (macs [][6]byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.listPorts() // the next audit reports it
	for _, p := range f.ports {
		if p.isRouter {
			macs = append(macs, [macBytes]byte(p.mac))
		}
	}
	slices.SortFunc(macs, func(a, b [6]byte) int { return bytes.Compare(a[:], b[:]) })
	return macs
}

// listPorts does nothing if they are known. The caller holds f.mu.
func (f *Filter) listPorts() error {
	if f.ports != nil {
		return nil
	}
	links, err := listLinks()
	if err != nil {
		return err
	}
	f.ports = map[int]port{}
	for _, link := range links {
		if p, isPort := portOf(link.Attrs()); isPort {
			f.ports[link.Attrs().Index] = p
		}
	}
	return nil
}

func listLinks() ([]netlink.Link, error) {
	for {
		links, err := netlink.LinkList()
		if err == nil {
			return links, nil
		} else if !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list links: %w", err)
		}
	}
}

func (f *Filter) update() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	want, err := f.wanted()
	if want == nil {
		return err
	}
	return f.write(want)
}

// release leaves the filter in effect for the ports that exist. Owners of addresses become stale, so it must
// not apply to later ones: those of a container that the engine restarts, or of an earlier release that takes over.
func (f *Filter) release() error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.written == nil {
		return nil
	}
	links, err := listLinks()
	if err != nil {
		return err
	}
	want := maps.Clone(f.written)
	for _, link := range links {
		want[element{setPresent, string(indexKey(link.Attrs().Index))}] = true
	}
	if err := f.write(want); err != nil {
		return err
	}
	f.written = nil
	return exemptNewPorts()
}

// write changes the table to want. The caller holds f.writing.
func (f *Filter) write(want elements) error {
	had := f.written
	if had != nil && maps.Equal(had, want) {
		return nil
	}
	f.written = nil
	err := commit(had, want)
	if err != nil && had == nil && Purge() == nil { // the kernel cannot change the hook of a chain or the type of a set
		err = commit(nil, want)
	}
	if err == nil {
		f.written = want
	}
	return err
}

// commit is one transaction. It writes the whole table if had is nil.
func commit(had, want elements) error {
	conn, err := nftables.New(nftables.WithSockOptions(func(c *socket.Conn) error {
		return errors.Join(c.SetReadBuffer(bufferBytes), c.SetWriteBuffer(bufferBytes))
	}))
	if err == nil && had == nil {
		err = queueTable(conn)
	}
	if err == nil {
		err = errors.Join(queueElements(had.without(want), conn.SetDeleteElements), queueElements(want.without(had), conn.SetAddElements))
	}
	if err == nil {
		err = conn.Flush()
	}
	if err != nil {
		return fmt.Errorf("nftables: change the bridge table %s, which needs CONFIG_NF_TABLES_BRIDGE: %w", TableName, err)
	}
	return nil
}
