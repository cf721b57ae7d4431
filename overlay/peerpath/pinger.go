package peerpath

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/tick"
)

// The probes are ICMP messages of type 8 with their checksum, the identifier 0x5a5a and no data. The sequence number 1
// says that the sender hears the receiver, which a host that ignores pings could not show otherwise.
const (
	echoRequest       = "\x08\x00\x9d\xa5\x5a\x5a\x00\x00"
	confirmingRequest = "\x08\x00\x9d\xa4\x5a\x5a\x00\x01"
	typeEchoReply     = 0
	ipHeaderBytes     = 20

	// socketBytes holds the packets of a tick, and those that wait in the tunnel for a peer without a session.
	socketBytes = 2 << 20
	// maxReads ends a call of Receive during a flood.
	maxReads = 4096
)

// socket is a raw ICMP socket that never blocks. It is kept out of package net, whose poller would wake
// the process for each packet.
type socket struct {
	mu     sync.Mutex
	isOpen bool
	fd     int
	readAt time.Time
}

func (s *socket) open() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.IPPROTO_ICMP)
	if err != nil {
		return fmt.Errorf("open a socket to probe other nodes: %w", err)
	}
	for _, option := range []int{unix.SO_RCVBUFFORCE, unix.SO_SNDBUFFORCE} {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, socketBytes) // the default suits all but large clusters
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fd = fd
	s.isOpen = true
	return nil
}

func (s *socket) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOpen = false
	_ = unix.Close(s.fd) // nothing is kept in it
}

func (s *socket) send(packet []byte, to netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isOpen && to.Is4() {
		_ = unix.Sendto(s.fd, packet, 0, &unix.SockaddrInet4{Addr: to.As4()}) // an error is a lost probe
	}
}

// drain passes on the ICMP messages that have arrived since the last call, with the earliest time at which they may have.
func (s *socket) drain(now time.Time, each func(from netip.Addr, message []byte, at time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isOpen {
		return
	}
	at := now.Add(-min(now.Sub(s.readAt), Tick)) // a stalled process must not blame its peers
	s.readAt = now
	packet := make([]byte, 128)
	for range maxReads {
		n, err := unix.Read(s.fd, packet)
		if err != nil {
			return
		}
		if header := int(packet[0]&0x0f) * 4; n > header {
			each(netip.AddrFrom4([4]byte(packet[12:16])), packet[header:n], at)
		}
	}
}

// PingManagers probes the managers at once, for a caller that cannot wait for the next round.
func (t *Tracker) PingManagers() {
	t.Receive()
	t.ping(t.managerAddrs())
}

func (t *Tracker) ping(addrs []netip.Addr) {
	now := time.Now()
	for _, addr := range addrs {
		for _, probe := range t.probesOf(addr, now) {
			t.socket.send(probe, addr)
		}
	}
}

// probesOf returns the probe for an address, preceded by a full-size one if that is due.
func (t *Tracker) probesOf(addr netip.Addr, now time.Time) (probes [][]byte) {
	probe := echoRequest
	if t.hears(addr, now) {
		probe = confirmingRequest
	}
	if size := t.FullSizeProbe(addr, now); size > ipHeaderBytes+len(probe) {
		padded := make([]byte, size-ipHeaderBytes) // zeros do not change the checksum
		copy(padded, probe)
		probes = append(probes, padded)
	}
	return append(probes, []byte(probe))
}

// Probe pings the peers and records what arrives, until ctx ends. It calls afterTick after each round of pings.
// readUsed returns the recent destinations of the containers' traffic. While it fails, all paths count as used.
func (t *Tracker) Probe(ctx context.Context, readUsed func() (map[netip.Addr]bool, error), afterTick func()) error {
	if err := t.socket.open(); err != nil {
		return err
	}
	defer t.socket.close()
	for tick.Wait(ctx, Tick) == nil {
		t.Receive()
		if t.dependsOnUse() {
			used, err := readUsed()
			t.Used(func(addr netip.Addr) bool { return used[addr] || err != nil }, time.Now())
		}
		t.ping(t.Probes(time.Now()))
		afterTick()
	}
	return ctx.Err()
}

// Receive records the packets that have arrived since the last tick. Call it before asking about the paths.
func (t *Tracker) Receive() { t.socket.drain(time.Now(), t.record) }

func (t *Tracker) record(from netip.Addr, message []byte, at time.Time) {
	isReply := message[0] == typeEchoReply
	isOurs := len(message) >= len(echoRequest) && string(message[4:6]) == echoRequest[4:6] // not another program's ping
	switch text := string(message); {
	case text == echoRequest, text == confirmingRequest:
		t.Asked(from, text == confirmingRequest, at)
	case isReply && isOurs:
		t.Heard(from, true, at)
		t.Replied(from, len(message) > len(echoRequest), at)
	default:
		t.Heard(from, isReply, at)
	}
}
