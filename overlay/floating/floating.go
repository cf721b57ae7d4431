// Package floating keeps an IPv4 address on one of the hosts of a LAN. They elect its holder with ARP alone, so they need
// no quorum and no open port: the holder announces the address, and when it stops, the others probe for it. One of them
// takes it only if no kernel responds. The address has a lifetime, so the kernel removes it if its process hangs or dies.
package floating

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"

	"shoal/internal/backoff"
)

// Config is what Run needs.
type Config struct {
	Addr netip.Addr
	// Eligible is called four times a second, and must not block. False gives the address up at once, also at the first call.
	Eligible func() bool
	// OnChange is called with the first state, and when either value changes. It is optional.
	OnChange func(holding bool, problem error)
	Log      *slog.Logger
}

// Run takes part in the election until ctx ends, and retries after problems. It needs CAP_NET_ADMIN and CAP_NET_RAW.
// It leaves the address to its lifetime, and resumes one that is still there.
func Run(ctx context.Context, cfg Config) error {
	if !cfg.Addr.Is4() {
		return describe(cfg.Addr, ErrNoSubnet)
	}
	c := candidate{addr: cfg.Addr}
	defer func() { c.socket.close() }()
	for reported := ""; ctx.Err() == nil; _ = backoff.Pause(ctx, tick) {
		holding, err := c.step(cfg.Eligible())
		state := fmt.Sprint(holding, err)
		if state == reported {
			continue
		}
		reported = state
		cmp.Or(cfg.Log, slog.Default()).Info("floating address changed state", "address", cfg.Addr, "holding", holding, "problem", err)
		if cfg.OnChange != nil {
			cfg.OnChange(holding, describe(cfg.Addr, err))
		}
	}
	return nil
}

type candidate struct {
	addr     netip.Addr
	socket   *arpSocket
	election election
}

func (c *candidate) step(eligible bool) (holding bool, err error) {
	link, assigned, err := locate(c.addr)
	if err != nil {
		c.election = election{}
		return Held(c.addr), err
	}
	if !running(link) {
		c.election = election{}
		return false, errors.Join(fmt.Errorf("interface %s is down: check its connection", link.Attrs().Name), Release(c.addr))
	}
	if c.socket == nil || c.socket.broadcast.Ifindex != link.Attrs().Index {
		c.socket.close()
		c.election = election{}
		c.socket, err = openARP(link.Attrs().Index, c.addr)
		if err != nil {
			return assigned, err
		}
	}
	v := view{self: mac(link.Attrs().HardwareAddr), eligible: eligible, assigned: assigned, received: c.socket.receive()}
	next, act := c.election.next(v)
	switch {
	case act.renew:
		err = assign(link, c.addr)
	case assigned && !act.hold:
		err = Release(c.addr)
	}
	if err != nil {
		return assigned, err
	}
	c.election = next
	if act.send != none {
		err = c.socket.send(message{act.send, v.self})
	}
	if next.foreign {
		err = usedBy(next.holder)
	}
	return act.hold, err
}

// Check returns an error unless addr is on a subnet of this host, and neither this host nor another one uses it.
// That includes its use as a floating address. It takes about a second.
func Check(ctx context.Context, addr netip.Addr) error { return describe(addr, check(ctx, addr)) }

func check(ctx context.Context, addr netip.Addr) error {
	link, assigned, err := locate(addr)
	if err != nil {
		return err
	}
	self := mac(link.Attrs().HardwareAddr)
	if assigned {
		return usedBy(self)
	}
	socket, err := openARP(link.Attrs().Index, addr)
	if err != nil {
		return err
	}
	defer socket.close()
	for range probeTicks {
		err = cmp.Or(socket.send(message{probe, self}), backoff.Pause(ctx, tick))
		if err != nil {
			return err
		}
		for _, m := range socket.receive() {
			if m.kind != probe {
				return usedBy(m.from)
			}
		}
	}
	return nil
}

func usedBy(host mac) error {
	return fmt.Errorf("it is in use by the host with the MAC address %s: choose an unused one", net.HardwareAddr(host))
}

func describe(addr netip.Addr, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("floating address %s: %w", addr, err)
}
