package hold

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Queue is the number of an NFQUEUE. The numbers are far from those that
// intrusion detection systems use by default.
type Queue uint16

// The queues tell the Holder which rule has matched.
const (
	QueueVIP        Queue = 23040 + iota // to a VIP without backends
	QueuePort                            // to a published port without backends
	QueueTranslated                      // to a starting task, translated on this node
	QueueDirect                          // to a starting task, translated elsewhere or not at all
)

// verdict is what the kernel does with a queued packet.
type verdict uint32

const (
	drop   verdict = 0 // NF_DROP
	accept verdict = 1 // NF_ACCEPT: continue after the chain that queued it
	repeat verdict = 4 // NF_REPEAT: run that chain again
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
	// queueLength bounds each queue, for all services together.
	queueLength = 16 * MaxHeld
	// copyBytes covers the longest IPv4 header and the TCP flags.
	copyBytes  = 80
	bufferSize = 8 << 20
)

// nfqueue is a netlink socket that is bound to all queues.
type nfqueue struct{ conn *netlink.Conn }

func openQueues() (queues, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, fmt.Errorf("open netfilter socket: %w", err)
	}
	if err := bind(conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return nfqueue{conn}, nil
}

func bind(conn *netlink.Conn) error {
	if err := errors.Join(conn.SetReadBuffer(bufferSize), conn.SetOption(netlink.NoENOBUFS, true)); err != nil {
		return fmt.Errorf("configure netfilter socket: %w", err)
	}
	for q := QueueVIP; q <= QueueDirect; q++ {
		flags := uint32(flagGSO)
		if q >= QueueTranslated {
			flags |= flagFailOpen // a full queue must not block a task that listens
		}
		m := message(msgConfig, q,
			netlink.Attribute{Type: configCommand, Data: []byte{commandBind, 0, 0, 0}},
			netlink.Attribute{Type: configParams, Data: append(be32(copyBytes), copyPacket)},
			netlink.Attribute{Type: configMaxLen, Data: be32(queueLength)},
			netlink.Attribute{Type: configMask, Data: be32(flags)},
			netlink.Attribute{Type: configFlags, Data: be32(flags)})
		m.Header.Flags |= netlink.Acknowledge
		if _, err := conn.Send(m); err != nil {
			return fmt.Errorf("bind NFQUEUE %d: %w", q, err)
		}
		if err := awaitAck(conn); err != nil {
			return fmt.Errorf("bind NFQUEUE %d: %w", q, err)
		}
	}
	return nil
}

// awaitAck drops the packets that rules of an earlier daemon queue in the
// meantime. Their clients retransmit.
func awaitAck(conn *netlink.Conn) error {
	for {
		messages, err := conn.Receive()
		if err != nil {
			return err
		}
		for _, m := range messages {
			if m.Header.Type == netlink.Error {
				return nil
			}
			if p, ok := packetOf(m); ok {
				_ = nfqueue{conn}.decide(p, drop) // a broken socket fails the next Receive
			}
		}
	}
}

func (q nfqueue) receive() ([]packet, error) {
	messages, err := q.conn.Receive()
	// The kernel discards queued packets when their interface or any base chain is
	// deleted, and then answers the verdict with ENOENT.
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return nil, fmt.Errorf("read NFQUEUE: %w", err)
	}
	var packets []packet
	for _, m := range messages {
		if p, ok := packetOf(m); ok {
			packets = append(packets, p)
		}
	}
	return packets, nil
}

func (q nfqueue) decide(p packet, v verdict) error {
	header := binary.BigEndian.AppendUint32(be32(uint32(v)), p.id)
	_, err := q.conn.Send(message(msgVerdict, p.queue, netlink.Attribute{Type: attrVerdictHeader, Data: header}))
	return err
}

func (q nfqueue) close() error { return q.conn.Close() }

func packetOf(m netlink.Message) (p packet, ok bool) {
	if m.Header.Type != unix.NFNL_SUBSYS_QUEUE<<8|msgPacket || len(m.Data) < 4 {
		return p, false
	}
	attrs, err := netlink.UnmarshalAttributes(m.Data[4:])
	if err != nil {
		return p, false
	}
	p.queue = Queue(binary.BigEndian.Uint16(m.Data[2:]))
	for _, a := range attrs {
		switch {
		case a.Type == attrPacketHeader && len(a.Data) >= 4:
			p.id, ok = binary.BigEndian.Uint32(a.Data), true
		case a.Type == attrPayload:
			p.flow = parseFlow(a.Data)
		}
	}
	return p, ok
}

func message(kind netlink.HeaderType, q Queue, attrs ...netlink.Attribute) netlink.Message {
	data, _ := netlink.MarshalAttributes(attrs) // fails only for oversized attributes
	head := binary.BigEndian.AppendUint16([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0}, uint16(q))
	return netlink.Message{Header: netlink.Header{Type: unix.NFNL_SUBSYS_QUEUE<<8 | kind, Flags: netlink.Request}, Data: append(head, data...)}
}

func be32(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
