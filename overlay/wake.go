package overlay

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"shoal/core/assignment"
	"shoal/internal/wakeup"
	"shoal/overlay/filter"
	"shoal/overlay/hold"
)

// demand plans the counting and holding of a service's connections.
func (p *planner) demand(s assignment.Service) filter.Demand {
	if !s.Metered && !s.Wake {
		return filter.Demand{}
	}
	p.w.filter.Counters = append(p.w.filter.Counters, s.ID)
	if !s.Wake || !p.canHold || len(p.backendsOf(s)) > 0 {
		return filter.Demand{Counter: s.ID}
	}
	t := &p.w.hold
	if t.VIPs == nil {
		t.VIPs, t.Ports = map[netip.Addr]string{}, map[hold.Port]string{}
	}
	for _, at := range s.Networks {
		for _, vip := range at.VIPs {
			t.VIPs[vip] = s.ID
		}
	}
	for _, port := range s.Ports {
		t.Ports[hold.Port{Protocol: port.Protocol, Number: port.Published}] = s.ID
	}
	return filter.Demand{Counter: s.ID, Hold: true}
}

// startingTasks plans the holding of connections to tasks that may not listen yet.
func (p *planner) startingTasks() {
	if !p.canHold {
		return
	}
	p.w.filter.Queues = true
	p.w.hold.Starting = map[netip.Addr]hold.Task{}
	for _, task := range p.starting { // a newer task takes over a reused address
		for _, a := range task.Addrs {
			p.w.hold.Starting[a] = task
			p.w.filter.Starting = append(p.w.filter.Starting, filter.Starting{Addr: a, Link: p.linkTo(a)})
		}
	}
}

// linkTo returns the link on which other nodes reach an address of a local task.
func (p *planner) linkTo(a netip.Addr) string {
	for _, n := range p.here {
		if slices.ContainsFunc(n.network.Pools, func(pool assignment.Pool) bool { return pool.Subnet.Contains(a) }) {
			return n.bridge
		}
	}
	return MeshLink
}

// prepareHolding reports whether a service needs connections held and the kernel can do
// that. Only a service that can sleep depends on it.
func (p *parts) prepareHolding(k assignment.Known) bool {
	needed, required := false, false
	for _, s := range k.Services {
		needed, required = needed || s.Wake || s.AwaitListener, required || s.Wake
	}
	var err error
	if needed {
		if err = p.filter.ProbeQueues(); err == nil {
			err = p.holder.Open()
		}
	}
	if !required {
		p.holdErr.Store(nil)
	} else if before := p.holdErr.Swap(&err); err != nil && (before == nil || *before == nil) {
		p.cfg.Log.Error("cannot hold connections to sleeping services; they are refused", "error", err)
	}
	return needed && err == nil
}

// HoldError returns why this node refuses connections to sleeping services, or nil.
func (p *Plane) HoldError() error {
	if err := p.parts.holdErr.Load(); err != nil {
		return *err
	}
	return nil
}

// TaskStarted holds connections to a new task of an autoscaled service until its
// process listens on their port. It returns when that is in effect, and is idempotent.
func (p *Plane) TaskStarted(ctx context.Context, t assignment.Task, pid int, addrs []netip.Addr) error {
	p.mu.Lock()
	if s := p.known.Services[t.ServiceID]; !s.Wake && !s.AwaitListener || p.starting[t.ID].PID == pid {
		p.mu.Unlock()
		return nil
	}
	p.starting[t.ID] = hold.Task{ServiceID: t.ServiceID, PID: pid, Addrs: addrs, Until: time.Now().Add(hold.Timeout)}
	p.set++
	generation := p.set
	p.mu.Unlock()
	wakeup.Send(p.wake)
	time.AfterFunc(hold.Timeout, func() { wakeup.Send(p.wake) }) // removes the rules
	return p.Wait(ctx, generation)
}

// startingLocked returns the tasks that are still starting, oldest first. The others
// are remembered while they exist, so that TaskStarted does not add them again.
func (p *Plane) startingLocked() (list []hold.Task) {
	now := time.Now()
	maps.DeleteFunc(p.starting, func(id string, task hold.Task) bool {
		if now.Before(task.Until) {
			list = append(list, task)
			return false
		}
		_, exists := p.known.Endpoints[id]
		return !exists
	})
	slices.SortFunc(list, func(a, b hold.Task) int { return a.Until.Compare(b.Until) })
	return list
}
