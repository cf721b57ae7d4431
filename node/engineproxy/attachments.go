package engineproxy

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api"
	"shoal/internal/backoff"
	"shoal/internal/wakeup"
	"shoal/manager"
)

// How often the places of this node's containers are looked at while it has
// any, and how long one may be without a container that was never seen: longer
// than a container takes to be made.
const (
	attachmentsEvery = 30 * time.Second
	attachmentGrace  = time.Minute
)

// Attachments are the places that containers of this node, which no service
// has, have on cluster networks. A place is given back when its container is
// gone: what is there is compared with what there should be, so that neither
// a restart nor a lost answer leaves one behind.
type Attachments struct {
	// call asks a manager; into is nil if no answer is wanted.
	call   func(ctx context.Context, path string, body, into any) error
	engine *Proxy
	log    *slog.Logger
	kicked chan struct{}

	mu     sync.Mutex
	active bool            // there may be places
	making map[string]bool // ids whose container is being made
	memory leases
	sync   func(context.Context) error // see configure; nil until there is a worker
}

// NewAttachments returns Attachments that reach the managers through call.
func NewAttachments(call func(ctx context.Context, path string, body, into any) error, engine *Proxy, log *slog.Logger) *Attachments {
	return &Attachments{
		call: call, engine: engine, log: log, kicked: make(chan struct{}, 1), active: true,
		making: map[string]bool{}, memory: leases{seen: map[string]bool{}, missing: map[string]time.Time{}},
	}
}

// SetSync sets the function that completes the networking of containers.
func (a *Attachments) SetSync(sync func(context.Context) error) { a.note(func() { a.sync = sync }) }

// attach asks for a place. done must be called once its container is there, or
// will not be.
func (a *Attachments) attach(ctx context.Context, r api.AttachRequest) (at api.Attachment, done func(), err error) {
	// Active before and after: a look at the places may come in between.
	a.note(func() { a.active = true })
	if err := a.call(ctx, manager.PathAttach, r, &at); err != nil {
		return at, nil, err
	}
	a.note(func() { a.active, a.making[at.ID] = true, true })
	return at, func() { a.note(func() { delete(a.making, at.ID) }) }, nil
}

// release gives a place back; if nobody can be told now, a later look does it.
func (a *Attachments) release(ctx context.Context, attachmentID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	err := a.call(ctx, manager.PathDetach, manager.Detach{ID: attachmentID}, nil)
	if err != nil && !errdefs.IsNotFound(err) {
		a.log.Debug("failed to release network attachment; will retry", "attachment", attachmentID, "error", err)
	}
}

func (a *Attachments) note(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
}

// configure completes the networking of containers that were just created,
// started or connected. After a failure, the next look repeats it.
func (a *Attachments) configure(ctx context.Context) {
	var sync func(context.Context) error
	a.note(func() { sync = a.sync })
	if sync == nil {
		return
	}
	if err := sync(ctx); err != nil && ctx.Err() == nil {
		a.log.Warn("failed to configure standalone containers on cluster networks", "error", err)
	}
}

// kick makes Run look at once.
func (a *Attachments) kick() {
	wakeup.Send(a.kicked) // it will
}

// Run gives places back whose containers are gone, until ctx ends.
func (a *Attachments) Run(ctx context.Context) error {
	tick := time.NewTicker(attachmentsEvery)
	defer tick.Stop()
	for {
		var active bool
		a.note(func() { active = a.active })
		if active {
			a.configure(ctx)
			if err := a.look(ctx, time.Now()); err != nil && ctx.Err() == nil {
				a.log.Debug("failed to reconcile network attachments", "error", err)
			}
		}
		select {
		case <-tick.C:
		case <-a.kicked:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Watch kicks when the engine starts or removes a container, or takes one off a network.
func (a *Attachments) Watch(ctx context.Context) error {
	const query = `filters={"type":["container","network"],"event":["start","destroy","disconnect"]}`
	wait := backoff.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second}
	for {
		began := time.Now()
		err := a.engine.Events(ctx, query, func() {}, func(any) error { a.kick(); return nil })
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(began) > time.Minute {
			wait.Reset()
		}
		a.log.Debug("engine event stream ended", "error", err)
		a.kick() // what happened meanwhile was not heard
		if err := wait.Wait(ctx); err != nil {
			return err
		}
	}
}

// look compares once.
func (a *Attachments) look(ctx context.Context, now time.Time) error {
	var list []api.Attachment
	if err := a.call(ctx, manager.PathAttachments, struct{}{}, &list); err != nil {
		return err
	}
	if len(list) == 0 {
		a.note(func() { a.active = len(a.making) > 0 })
		return nil
	}
	taken, err := a.containerAddrs(ctx)
	if err != nil {
		return err
	}
	var over []string
	a.note(func() {
		making := a.making
		list = slices.DeleteFunc(list, func(at api.Attachment) bool { return making[at.ID] })
		over = a.memory.over(list, taken, now)
	})
	for _, id := range over {
		a.release(ctx, id)
	}
	return nil
}

// containerAddrs are the addresses that containers of this engine have, or will
// have when they are started.
func (a *Attachments) containerAddrs(ctx context.Context) (map[netip.Addr]bool, error) {
	var list []container.Summary
	if err := a.engine.Get(ctx, "/containers/json?all=1", &list); err != nil {
		return nil, err
	}
	taken := map[netip.Addr]bool{}
	for _, c := range list {
		if c.NetworkSettings == nil {
			continue
		}
		for _, e := range c.NetworkSettings.Networks {
			if e == nil {
				continue
			}
			texts := []string{e.IPAddress, e.GlobalIPv6Address}
			if e.IPAMConfig != nil {
				texts = append(texts, e.IPAMConfig.IPv4Address, e.IPAMConfig.IPv6Address)
			}
			for _, text := range texts {
				if addr, err := netip.ParseAddr(text); err == nil {
					taken[addr] = true
				}
			}
		}
	}
	return taken, nil
}

// leases is what is remembered of places between two looks.
type leases struct {
	seen    map[string]bool      // a container was there
	missing map[string]time.Time // since when none is
}

// over returns the places to give back: those whose container was there and is
// not any more, and those without one for long.
func (l *leases) over(list []api.Attachment, taken map[netip.Addr]bool, now time.Time) (ids []string) {
	known := map[string]bool{}
	for _, at := range list {
		known[at.ID] = true
		there := slices.ContainsFunc(at.Addrs, func(p netip.Prefix) bool { return taken[p.Addr()] })
		since, missed := l.missing[at.ID]
		switch {
		case there:
			l.seen[at.ID] = true
			delete(l.missing, at.ID)
		case l.seen[at.ID] || missed && now.Sub(since) >= attachmentGrace:
			ids = append(ids, at.ID)
		case !missed:
			l.missing[at.ID] = now
		}
	}
	for id := range l.seen {
		if !known[id] {
			delete(l.seen, id)
		}
	}
	for id := range l.missing {
		if !known[id] {
			delete(l.missing, id)
		}
	}
	return ids
}
