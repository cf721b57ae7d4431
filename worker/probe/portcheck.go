package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/internal/host/hostinfo"
)

// This file waits until a task accepts connections on the ports of its routes, and listens and responds where its predecessor did.
//
// It never gives up and stops nothing. It only reports when the time has run out, and managers
// decide whether that fails an update.

const (
	// dialTimeout is that of the proxy.
	dialTimeout = 2 * time.Second
	// shortTimeout replaces the default where more time is unlikely to help: the program has
	// finished starting, or listens on the port at another address.
	shortTimeout = 10 * time.Second
	// partialWait is how long a replacement that serves some port waits for the others.
	partialWait = 30 * time.Second
	// maxReports limits the different messages before the timeout. Each one is a write to the Raft log.
	maxReports = 4
	// maxNamedPorts limits the other ports that a message names.
	maxNamedPorts = 5
)

// PortStatus is the state of a check. The zero value means that it has passed.
type PortStatus struct {
	Reason  taskstate.Reason
	Message string
	// ClosedPort is set, without a Reason, for a replacement that need not wait for this port any longer.
	ClosedPort uint16
	// Response is set while the ports are open, and a request fails.
	Response assignment.Response
}

// PortCheck is the check of one task.
type PortCheck struct {
	Ports []assignment.PortCheck // at least one
	Addr  netip.Addr             // to which proxies connect
	// Replacement means that the task's revision has served before, perhaps with a route that has never
	// worked. The task then also stops waiting a while after any of Ports or Published has accepted a connection.
	Replacement bool
	Published   []uint16
	// Started means that the task was running before it got these ports.
	Started bool
	// Stateful means that the task can write to a volume, which it may initialize while it listens only on loopback.
	Stateful bool
	// NewVolumes are those that no task has used before.
	NewVolumes []string
	// Requests must work once the ports are open.
	Requests []assignment.RouteRequest
	// WarmUp are requests whose 503 delays the task for a limited time.
	WarmUp []assignment.RouteRequest
	// Send is RouteClient.Get.
	Send func(context.Context, netip.Addr, assignment.RouteRequest) (assignment.Response, string)
	// Dial connects as a proxy does, and closes the connection.
	Dial func(context.Context, netip.AddrPort) error
	// Listeners returns the listening TCP sockets of the task.
	Listeners func() []netip.AddrPort
}

// Waiting returns the status before the first result.
func (c PortCheck) Waiting() PortStatus {
	return PortStatus{Reason: taskstate.ReasonPortClosed, Message: describeWait(c.Ports[0])}
}

func describeWait(p assignment.PortCheck) string {
	if p.Published {
		return fmt.Sprint("waiting for a listener on port ", p.Port)
	}
	return fmt.Sprint(taskstate.MessagePortClosed, p.Port)
}

// Run reports each new status until the check has passed or ctx ends.
func (c PortCheck) Run(ctx context.Context, report func(PortStatus)) {
	w := wait{PortCheck: c, began: time.Now(), report: report}
	pause := backoff.Backoff{Min: 20 * time.Millisecond, Max: 250 * time.Millisecond}
	for {
		err := w.dialAll(ctx)
		if ctx.Err() != nil {
			return
		}
		servesInPart := !w.partialSince.IsZero() && time.Since(w.partialSince) >= partialWait
		switch {
		case err == nil:
			c.awaitResponses(ctx, report)
			return
		case !servesInPart:
			w.explain(w.Ports[0], err, time.Now())
		case w.closedPort != w.Ports[0].Port:
			w.closedPort = w.Ports[0].Port
			report(PortStatus{ClosedPort: w.closedPort})
		}
		if pause.Wait(ctx) != nil {
			return
		}
	}
}

// wait is a running check. Its Ports are those that have not accepted a connection yet.
type wait struct {
	PortCheck
	report func(PortStatus)

	began       time.Time
	explainedAt time.Time
	// elsewhereSince is when the port was first seen to be bound to another address; zero while it is not.
	elsewhereSince time.Time
	// partialSince is when the first port of a replacement accepted a connection.
	partialSince time.Time
	reported     []string
	timedOut     bool
	closedPort   uint16 // as last reported
}

// dialAll returns the error of the first port that remains, or nil if the check has passed.
func (w *wait) dialAll(ctx context.Context) (first error) {
	isOpen := func(port uint16) bool { return port != 0 && w.dial(ctx, port) == nil }
	var closed []assignment.PortCheck
	for _, p := range w.Ports {
		err := w.check(ctx, p)
		if err == nil || isOpen(p.FormerPort) {
			continue
		}
		closed = append(closed, p)
		first = cmp.Or(first, err)
	}
	if first != nil && w.Replacement && w.partialSince.IsZero() {
		if len(closed) < len(w.Ports) || slices.ContainsFunc(w.Published, isOpen) {
			w.partialSince = time.Now()
		}
	}
	w.Ports = closed
	return first
}

func (w *wait) check(ctx context.Context, p assignment.PortCheck) error {
	switch {
	case !p.Published:
		return w.dial(ctx, p.Port)
	case Listens(w.Listeners(), p.Port):
		return nil
	}
	return syscall.ECONNREFUSED
}

// ListenersOf returns the listening TCP sockets in the network namespace of a process.
func ListenersOf(pid int) (addrs []netip.AddrPort) {
	sockets, _ := hostinfo.ListenersOf(pid, "tcp") // it fails if the process has exited, which the engine reports
	for _, s := range sockets {
		addrs = append(addrs, s.Addr)
	}
	return addrs
}

// Listens reports whether one of the sockets accepts connections to a port from outside its container.
func Listens(sockets []netip.AddrPort, port uint16) bool {
	return slices.ContainsFunc(sockets, func(s netip.AddrPort) bool { return s.Port() == port && !s.Addr().Unmap().IsLoopback() })
}

func (w *wait) dial(ctx context.Context, port uint16) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return w.Dial(ctx, netip.AddrPortFrom(w.Addr, port))
}

// explain reports why a port is closed. It reads the task's sockets once a second, because the kernel walks those of the whole host.
func (w *wait) explain(p assignment.PortCheck, err error, now time.Time) {
	if w.timedOut || now.Sub(w.explainedAt) < time.Second {
		return
	}
	w.explainedAt = now
	sockets := w.Listeners()
	cause := describePorts(err) + otherPorts(sockets, p.Port)
	remedy := "correct the route's port, or allow more time with the route option port_check"
	addr, isElsewhere := boundElsewhere(sockets, netip.AddrPortFrom(w.Addr, p.Port))
	if isElsewhere && errors.Is(err, syscall.ECONNREFUSED) {
		w.elsewhereSince = cmp.Or(w.elsewhereSince, now)
		cause = "the container listens on it only at " + describeAddr(addr)
		remedy = "make the program listen on 0.0.0.0, or allow more time with the route option port_check"
	} else {
		w.elsewhereSince = time.Time{}
	}
	timedOut := taskstate.MessagePortTimeout
	if p.Published {
		timedOut = "no listener on port "
		remedy = "the previous version listened there; if that is intended, add a readiness probe or stop publishing the port"
	}
	if since, limit := w.timeout(p); now.Sub(since) >= limit && w.partialSince.IsZero() {
		w.timedOut = true
		message := fmt.Sprintf("%s%d within %s: %s; %s", timedOut, p.Port, limit, cause, remedy)
		if len(w.NewVolumes) > 0 && !w.Started {
			message += "; the new volume " + strings.Join(w.NewVolumes, ", ") + " may be only partly initialized"
		}
		w.report(PortStatus{Reason: taskstate.ReasonPortTimeout, Message: message})
		return
	}
	message := describeWait(p) + ": " + cause
	if len(w.reported) < maxReports && !slices.Contains(w.reported, message) {
		w.reported = append(w.reported, message)
		w.report(PortStatus{Reason: taskstate.ReasonPortClosed, Message: message})
	}
}

// timeout returns how long a port may stay closed, and from when that counts.
func (w *wait) timeout(p assignment.PortCheck) (since time.Time, limit time.Duration) {
	mayInitialize := w.Stateful && (!p.Published || len(w.NewVolumes) > 0) // a published port is checked only if it has worked before
	switch {
	case p.Timeout != 0:
		return w.began, p.Timeout
	case w.Started:
		return w.began, shortTimeout
	case !w.elsewhereSince.IsZero() && !mayInitialize:
		return w.elsewhereSince, shortTimeout
	}
	return w.began, ingress.DefaultPortCheck
}

// describePorts leaves out the addresses in an error, which differ between attempts.
func describePorts(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	return "the connection timed out"
}

func describeAddr(addr netip.Addr) string {
	if addr.IsUnspecified() {
		return "its IPv6 addresses"
	}
	return addr.String()
}

// boundElsewhere returns an address at which the task listens on the port of want, if none of them is sure to
// include want's. The kernel does not list whether a socket at [::] also accepts IPv4.
func boundElsewhere(sockets []netip.AddrPort, want netip.AddrPort) (addr netip.Addr, found bool) {
	for _, s := range sockets {
		if s.Port() != want.Port() {
			continue
		}
		if s == want || s.Addr() == netip.IPv4Unspecified() {
			return netip.Addr{}, false
		}
		addr = cmp.Or(addr, s.Addr())
	}
	return addr, addr.IsValid()
}

// otherPorts names the ports that a route could use instead, or returns "".
func otherPorts(sockets []netip.AddrPort, except uint16) string {
	var ports []int
	for _, s := range sockets {
		if s.Addr().IsUnspecified() && s.Port() != except {
			ports = append(ports, int(s.Port()))
		}
	}
	if len(ports) == 0 {
		return ""
	}
	slices.Sort(ports)
	ports = slices.Compact(ports)
	var names []string
	for _, port := range ports[:min(len(ports), maxNamedPorts)] {
		names = append(names, strconv.Itoa(port))
	}
	return "; the container listens on " + strings.Join(names, ", ")
}
