package check

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"time"
)

const (
	// smallPing is a packet size that every path carries.
	smallPing = 100
	slowReply = 20 * time.Millisecond
)

// pinger measures one link. A packet carries the time at which it was sent, so a late reply still counts.
type pinger struct {
	conn             net.Conn
	headers, largest int
	began            time.Time

	link       MeshLink
	firstReply time.Duration // since began
	fullRounds int           // answered rounds that tried every size
}

func ping(ctx context.Context, conn net.Conn, headers, largest int) MeshLink {
	p := pinger{conn: conn, headers: headers, largest: max(largest, smallPing), began: time.Now()}
	for !p.done() && ctx.Err() == nil {
		if err := conn.SetDeadline(time.Now().Add(pingEvery)); err != nil {
			break
		}
		p.sendRound()
		p.receive()
	}
	return p.link
}

// done repeats a slow measurement, because a busy host may only have been late.
func (p *pinger) done() bool {
	isConclusive := p.link.MTU == p.largest && p.link.RTT < slowReply
	return isConclusive || p.fullRounds >= tries
}

// sendRound sends the small packet last: if it alone returns, the others were dropped, not delayed.
func (p *pinger) sendRound() {
	p.send(p.largest)
	for _, size := range []int{1450, 1400, 1350, 1280, 1000, 576} {
		if p.link.RTT > 0 && p.link.MTU < size && size < p.largest {
			p.send(size)
		}
	}
	p.send(smallPing)
}

func (p *pinger) send(size int) {
	packet := make([]byte, size-p.headers)
	binary.BigEndian.PutUint64(packet, uint64(time.Since(p.began)))
	if _, err := p.conn.Write(packet); err != nil {
		// The kernel reports the ICMP error of an earlier packet by failing the next write.
		_, _ = p.conn.Write(packet) // a second error counts as a lost packet
	}
}

// receive records replies until the connection's deadline.
func (p *pinger) receive() {
	packet := make([]byte, p.largest-p.headers)
	for !p.done() {
		n, err := p.conn.Read(packet)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		if err != nil { // the peer does not listen yet
			continue
		}
		now, sent := time.Since(p.began), time.Duration(binary.BigEndian.Uint64(packet))
		if p.link.RTT == 0 {
			p.link.RTT, p.firstReply = now-sent, now
		}
		p.link.RTT = min(p.link.RTT, now-sent)
		size := n + p.headers
		p.link.MTU = max(p.link.MTU, size)
		if size == smallPing && sent > p.firstReply {
			p.fullRounds++
		}
	}
}
