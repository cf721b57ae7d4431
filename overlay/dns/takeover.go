package dns

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/host/dormant"
)

// leasePoll is how often a serving standby process checks its lease.
const leasePoll = 100 * time.Millisecond

// snapshot is a Table in which zones that clients share appear once.
type snapshot struct {
	Zones    []*Zone
	Clients  []snapshotClient
	Suffixes []string
}

type snapshotClient struct {
	Addr   netip.Addr
	Client Client // without its zones
	Zones  []int
}

func snapshotOf(t *Table) snapshot {
	s, index := snapshot{Suffixes: t.Suffixes}, map[*Zone]int{}
	for addr, c := range t.Clients {
		entry := snapshotClient{Addr: addr, Client: *c}
		entry.Client.Zones = nil
		for _, z := range c.Zones {
			if _, seen := index[z]; !seen {
				index[z] = len(s.Zones)
				s.Zones = append(s.Zones, z)
			}
			entry.Zones = append(entry.Zones, index[z])
		}
		s.Clients = append(s.Clients, entry)
	}
	return s
}

func (s snapshot) table() *Table {
	t := &Table{Clients: map[netip.Addr]*Client{}, Suffixes: s.Suffixes}
	for _, entry := range s.Clients {
		for _, i := range entry.Zones {
			entry.Client.Zones = append(entry.Client.Zones, s.Zones[i])
		}
		t.Clients[entry.Addr] = &entry.Client
	}
	return t
}

// RunStandby is the main function of the process that Standby describes. It
// returns when another process has taken over or the lease has been removed.
func RunStandby(leaseFile string) error {
	s, err := New(Config{})
	if err != nil {
		return err
	}
	if message := dormant.LastMessage(); message != nil {
		var last snapshot
		if err := gob.NewDecoder(bytes.NewReader(message)).Decode(&last); err != nil {
			return fmt.Errorf("decode the table: %w", err)
		}
		s.Set(last.table())
	}
	k, err := inheritedSockets()
	if err != nil {
		return fmt.Errorf("only the daemon can start the standby DNS process: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { s.serve(ctx, k) })
	for readLease(leaseFile).pid == os.Getpid() {
		<-time.After(leasePoll)
	}
	err = k.stopReceiving()
	<-time.After(forwardTime) // for queries that are in progress
	cancel()
	k.close()
	serving.Wait()
	return err
}

func inheritedSockets() (*sockets, error) {
	udpFile, tcpFile := os.NewFile(4, "udp"), os.NewFile(5, "tcp")
	defer udpFile.Close()
	defer tcpFile.Close()
	packets, udpErr := net.FilePacketConn(udpFile)
	tcp, tcpErr := net.FileListener(tcpFile)
	udp, ok := packets.(*net.UDPConn)
	if !ok || tcpErr != nil {
		return nil, errors.Join(errors.New("no inherited sockets"), udpErr, tcpErr)
	}
	return &sockets{at: udp.LocalAddr().(*net.UDPAddr).AddrPort(), udp: udp, tcp: tcp}, nil
}

// stopReceiving leaves new queries to the other sockets on the port. Closing the
// UDP socket would lose queued queries; connected to itself, it gets no new ones
// and can still reply.
func (k *sockets) stopReceiving() error {
	k.tcp.Close()
	raw, err := k.udp.SyscallConn()
	if err != nil {
		return err
	}
	return control(raw, func(fd int) error {
		self, err := unix.Getsockname(fd)
		if err != nil {
			return err
		}
		return unix.Connect(fd, self)
	})
}
