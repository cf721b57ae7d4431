package filter

import (
	"net/netip"
	"sync"
	"time"

	"shoal/internal/wakeup"
)

const (
	// handoverTime is how long a port is watched for its next owner. It is twice
	// the default time that a rollback of a migration waits for Swarm.
	handoverTime = 10 * time.Minute
	handoverPoll = 500 * time.Millisecond
)

// handovers are UDP ports that the engine may start to translate: a task's host-mode
// ports, and ports that shoal has stopped publishing. Swarm, and Engine 20.10, do not
// delete the flows that arrived before their rules. Both bind a port that they publish.
type handovers struct {
	added chan struct{} // 1: there is a port to watch

	mu    sync.Mutex
	ports map[uint16]handover
}

type handover struct {
	until time.Time
	bound bool
}

func newHandovers() *handovers {
	return &handovers{added: make(chan struct{}, 1), ports: map[uint16]handover{}}
}

// HandOver makes existing flows to a UDP port follow the rules that the engine has for it.
func (f *Filter) HandOver(port uint16) { f.handovers.add([]uint16{port}, time.Now()) }

func (h *handovers) add(ports []uint16, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, port := range ports {
		h.ports[port] = handover{until: now.Add(handoverTime)}
		wakeup.Send(h.added)
	}
}

// poll returns the ports that were bound at the previous poll, and whether others
// remain. The delay lets Swarm set up its load balancer, which it does after binding.
func (h *handovers) poll(now time.Time, sockets func() map[uint16][]netip.Addr) (due []uint16, more bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for port, state := range h.ports {
		switch {
		case state.bound:
			due = append(due, port)
			delete(h.ports, port)
		case now.After(state.until):
			delete(h.ports, port)
		case len(sockets()[port]) > 0:
			h.ports[port] = handover{bound: true}
		}
	}
	return due, len(h.ports) > 0
}
