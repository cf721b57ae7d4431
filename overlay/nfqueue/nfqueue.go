//go:build linux

// Package nfqueue receives the packets that netfilter rules have queued, and returns verdicts for them.
package nfqueue

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Verdict is what the kernel does with a queued packet.
type Verdict uint32

// The verdicts.
const (
	Drop   Verdict = 0 // NF_DROP
	Accept Verdict = 1 // NF_ACCEPT: continue after the chain that queued it
	Repeat Verdict = 4 // NF_REPEAT: run that chain again
)

// From <linux/netfilter/nfnetlink_queue.h>.
const (
	msgPacket, msgVerdict, msgConfig = 0, 1, 2

	attrPacketHeader, attrVerdictHeader, attrPayload = 1, 2, 10

	configCommand, configParams, configMaxLen, configMask, configFlags = 1, 2, 3, 4, 5

	commandBind           = 1
	copyPacket            = 2
	flagFailOpen, flagGSO = 1, 4
)

const (
	// copyBytes covers the longest IPv4 header and the TCP flags.
	copyBytes  = 80
	bufferSize = 8 << 20
)

// Queue describes one queue.
type Queue struct {
	Number   uint16
	Length   uint32 // in packets
	FailOpen bool   // a full queue accepts packets instead of dropping them
}

// Packet waits for a verdict.
type Packet struct {
	Queue uint16
	ID    uint32
	Start []byte // its network and transport headers
}

// Conn is a netlink socket that is bound to queues.
type Conn struct{ conn *netlink.Conn }

// Open binds the queues in a network namespace, given as a file descriptor. 0 is that of this process.
func Open(namespace int, queues ...Queue) (Conn, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: namespace})
	if err != nil {
		return Conn{}, fmt.Errorf("open netfilter socket: %w", err)
	}
	c := Conn{conn}
	if err := errors.Join(conn.SetReadBuffer(bufferSize), conn.SetOption(netlink.NoENOBUFS, true)); err != nil {
		return Conn{}, errors.Join(fmt.Errorf("configure netfilter socket: %w", err), c.Close())
	}
	for _, q := range queues {
		if err := c.bind(q); err != nil {
			return Conn{}, errors.Join(fmt.Errorf("bind NFQUEUE %d: %w", q.Number, err), c.Close())
		}
	}
	return c, nil
}

func (c Conn) bind(q Queue) error {
	flags := uint32(flagGSO)
	if q.FailOpen {
		flags |= flagFailOpen
	}
	m := message(msgConfig, q.Number,
		netlink.Attribute{Type: configCommand, Data: []byte{commandBind, 0, 0, 0}},
		netlink.Attribute{Type: configParams, Data: append(be32(copyBytes), copyPacket)},
		netlink.Attribute{Type: configMaxLen, Data: be32(q.Length)},
		netlink.Attribute{Type: configMask, Data: be32(flags)},
		netlink.Attribute{Type: configFlags, Data: be32(flags)})
	m.Header.Flags |= netlink.Acknowledge
	if _, err := c.conn.Send(m); err != nil {
		return err
	}
	return c.awaitAck()
}

// awaitAck drops the packets that rules of an earlier process queue in the meantime. Their clients retransmit.
func (c Conn) awaitAck() error {
	for {
		messages, err := c.conn.Receive()
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Type == netlink.Error {
				return nil
			}
			if p, ok := packetOf(m); ok {
				_ = c.Decide(p.Queue, p.ID, Drop) // a broken socket fails the next Receive
			}
		}
	}
}

// Receive waits for packets. It may return none.
func (c Conn) Receive() ([]Packet, error) {
	messages, err := c.conn.Receive()
	// The kernel discards queued packets when their interface or any base chain is
	// deleted, and then answers the verdict with ENOENT.
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return nil, fmt.Errorf("read NFQUEUE: %w", err)
	}
	var packets []Packet
	for _, m := range messages {
		if p, ok := packetOf(m); ok {
			packets = append(packets, p)
		}
	}
	return packets, nil
}

// Decide releases a packet.
func (c Conn) Decide(queue uint16, id uint32, v Verdict) error {
	header := binary.BigEndian.AppendUint32(be32(uint32(v)), id)
	_, err := c.conn.Send(message(msgVerdict, queue, netlink.Attribute{Type: attrVerdictHeader, Data: header}))
	return err
}

// Close drops the packets that still wait.
func (c Conn) Close() error { return c.conn.Close() }

func packetOf(m netlink.Message) (p Packet, ok bool) {
	if m.Header.Type != unix.NFNL_SUBSYS_QUEUE<<8|msgPacket || len(m.Data) < 4 {
		return p, false
	}
	attrs, err := netlink.UnmarshalAttributes(m.Data[4:])
	if err != nil {
		return p, false
	}
	p.Queue = binary.BigEndian.Uint16(m.Data[2:])
	for _, a := range attrs {
		switch {
		case a.Type == attrPacketHeader && len(a.Data) >= 4:
			p.ID = binary.BigEndian.Uint32(a.Data)
			ok = true
		case a.Type == attrPayload:
			p.Start = a.Data
		}
	}
	return p, ok
}

func message(kind netlink.HeaderType, queue uint16, attrs ...netlink.Attribute) netlink.Message {
	data, _ := netlink.MarshalAttributes(attrs) // fails only for oversized attributes
	head := binary.BigEndian.AppendUint16([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0}, queue)
	return netlink.Message{Header: netlink.Header{Type: unix.NFNL_SUBSYS_QUEUE<<8 | kind, Flags: netlink.Request}, Data: append(head, data...)}
}

func be32(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
