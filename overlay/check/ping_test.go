package check

import (
	"context"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// slowLink echoes packets in order, after a delay.
type slowLink struct {
	net.Conn
	rtt      time.Duration
	mtu      int
	lose     int // how many of the first packets are dropped
	deadline time.Time
	replies  []reply
}

type reply struct {
	at     time.Time
	packet []byte
}

func (l *slowLink) SetDeadline(t time.Time) error {
	l.deadline = t
	return nil
}

func (l *slowLink) Write(packet []byte) (int, error) {
	l.lose--
	if l.lose < 0 && len(packet) <= l.mtu {
		l.replies = append(l.replies, reply{time.Now().Add(l.rtt), packet})
	}
	return len(packet), nil
}

func (l *slowLink) Read(into []byte) (int, error) {
	if len(l.replies) == 0 || l.replies[0].at.After(l.deadline) {
		<-time.After(time.Until(l.deadline))
		return 0, os.ErrDeadlineExceeded
	}
	next := l.replies[0]
	l.replies = l.replies[1:]
	<-time.After(time.Until(next.at))
	return copy(into, next.packet), nil
}

func TestPingSeparatesDelayFromLoss(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		link slowLink
		want MeshLink
	}{
		"near":                {slowLink{rtt: ms, mtu: 1500}, MeshLink{RTT: ms, MTU: 1450}},
		"another continent":   {slowLink{rtt: 280 * ms, mtu: 1500}, MeshLink{RTT: 280 * ms, MTU: 1450}},
		"time for one reply":  {slowLink{rtt: 1950 * ms, mtu: 1500}, MeshLink{RTT: 1950 * ms, MTU: 1450}},
		"large packet lost":   {slowLink{rtt: ms, mtu: 1500, lose: 1}, MeshLink{RTT: ms, MTU: 1450}},
		"small MTU":           {slowLink{rtt: ms, mtu: 600}, MeshLink{RTT: ms, MTU: 576}},
		"small MTU, far away": {slowLink{rtt: 450 * ms, mtu: 1300}, MeshLink{RTT: 450 * ms, MTU: 1280}},
		"blocked":             {slowLink{rtt: ms}, MeshLink{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			if got := ping(ctx, &c.link, 0, 1450); got != c.want {
				t.Errorf("%s: got %+v, want %+v", name, got, c.want)
			}
		})
	}
}
