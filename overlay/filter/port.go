package filter

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"shoal/internal/host/hostinfo"
)

const (
	// maxReserved bounds the descriptors that reserve published ports. Further
	// ports are published and checked for conflicts, but not reserved.
	maxReserved = 1024
	// releaseDelay is how long a host program keeps a port that it has closed, so
	// that it can restart.
	releaseDelay = 5 * time.Second
)

type portID struct {
	protocol string
	number   uint16
}

// ids yields every port of a range.
func (p Port) ids() iter.Seq[portID] {
	return func(yield func(portID) bool) {
		for n := int(p.Port); n <= int(max(p.Port, p.Last)); n++ {
			if !yield(portID{p.Protocol, uint16(n)}) {
				return
			}
		}
	}
}

// conflict is a published port on which a host program listens.
type conflict struct {
	addrs    []netip.Addr
	lastSeen time.Time
}

// ports reserves published ports with sockets that are bound but do not listen,
// and tracks those that host programs had first.
type ports struct {
	limit     int
	checked   map[portID]bool
	reserved  map[portID]int // descriptors
	conflicts map[portID]conflict
}

func newPorts() *ports {
	p := &ports{limit: maxReserved, reserved: map[portID]int{}, conflicts: map[portID]conflict{}}
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) == nil {
		p.limit = int(min(maxReserved, files.Cur/4))
	}
	return p
}

// hold reserves these ports and no others, and reports whether the set of
// conflicts has changed.
func (p *ports) hold(want []Port, now time.Time) (changed bool) {
	tcp, udp := listening("tcp"), listening("udp")
	wanted := make(map[portID]bool, len(p.checked))
	for _, port := range want {
		sockets := tcp
		if port.Protocol == "udp" {
			sockets = udp
		}
		for id := range port.ids() {
			wanted[id] = true
			if _, conflicts := p.conflicts[id]; conflicts || !p.checked[id] {
				changed = p.check(id, sockets, now) || changed
			}
		}
	}
	p.checked = wanted
	return p.release() || changed
}

// release forgets ports that are no longer published, and reports whether one
// of them was a conflict.
func (p *ports) release() bool {
	for id, fd := range p.reserved {
		if !p.checked[id] {
			_ = unix.Close(fd) // nothing was written to it
			delete(p.reserved, id)
		}
	}
	before := len(p.conflicts)
	for id := range p.conflicts {
		if !p.checked[id] {
			delete(p.conflicts, id)
		}
	}
	return len(p.conflicts) != before
}

// check tries to reserve a port and reports whether a conflict began or ended.
func (p *ports) check(id portID, sockets func() map[uint16][]netip.Addr, now time.Time) bool {
	old, conflicted := p.conflicts[id]
	fd, err := bind(id)
	// An outgoing connection can occupy the port too, which is no conflict.
	if err != nil && len(sockets()[id.number]) > 0 {
		p.conflicts[id] = conflict{sockets()[id.number], now}
		return !slices.Equal(old.addrs, p.conflicts[id].addrs)
	}
	waiting := conflicted && now.Sub(old.lastSeen) < releaseDelay
	switch {
	case err != nil:
	case waiting || len(p.reserved) >= p.limit:
		_ = unix.Close(fd) // nothing was written to it
	default:
		p.reserved[id] = fd
	}
	if !waiting {
		delete(p.conflicts, id)
	}
	return conflicted && !waiting
}

// listening returns the host's listening addresses by port, read on first use.
func listening(protocol string) func() map[uint16][]netip.Addr {
	return sync.OnceValue(func() map[uint16][]netip.Addr {
		sockets, _ := hostinfo.Listeners(protocol) // the data plane cannot work without /proc
		byPort := map[uint16][]netip.Addr{}
		for _, s := range sockets {
			byPort[s.Addr.Port()] = append(byPort[s.Addr.Port()], s.Addr.Addr())
		}
		for port, addrs := range byPort {
			slices.SortFunc(addrs, netip.Addr.Compare)
			byPort[port] = slices.Compact(addrs)
		}
		return byPort
	})
}

// exemptions match the traffic that belongs to host programs: the whole port,
// or one address if the program listens only there.
func (p *ports) exemptions() (matches [][]expr.Any) {
	for id, c := range p.conflicts {
		for _, addr := range c.addrs {
			match := rule(proto(protocolOf(id.protocol)), dport(id.number))
			if f := familyOf(addr); !addr.IsUnspecified() {
				match = rule(match, isFamily(f), []expr.Any{daddr(f, reg), cmp(expr.CmpOpEq, addr.AsSlice())})
			}
			matches = append(matches, match)
		}
	}
	return matches
}

// taken returns the conflicts that affect clients on other hosts, as "tcp/8080".
func (p *ports) taken() (list []string) {
	for id, c := range p.conflicts {
		if slices.ContainsFunc(c.addrs, func(a netip.Addr) bool { return !a.IsLoopback() }) {
			list = append(list, fmt.Sprintf("%s/%d", id.protocol, id.number))
		}
	}
	slices.Sort(list)
	return list
}

// bind reserves a port in both families with one socket.
func bind(id portID) (fd int, err error) {
	kind := unix.SOCK_STREAM | unix.SOCK_CLOEXEC
	if id.protocol == "udp" {
		kind = unix.SOCK_DGRAM | unix.SOCK_CLOEXEC
	}
	var addr unix.Sockaddr = &unix.SockaddrInet6{Port: int(id.number)}
	if fd, err = unix.Socket(unix.AF_INET6, kind, 0); err == nil {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0)
	} else {
		addr = &unix.SockaddrInet4{Port: int(id.number)}
		if fd, err = unix.Socket(unix.AF_INET, kind, 0); err != nil {
			return -1, err
		}
	}
	if err = errors.Join(err, unix.Bind(fd, addr)); err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}
