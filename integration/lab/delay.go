package lab

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"shoal/overlay/nfqueue"
)

// Packets wait in an NFQUEUE, because not every kernel has netem.
const (
	delayQueue  = 77
	delayLength = 16384 // packets; more are dropped
)

type delayedPacket struct {
	id    uint32
	dueAt time.Time
}

// Delay adds d to the round trip between the host and everyone else, until stop is called or this process ends.
func (h *Host) Delay(ctx context.Context, d time.Duration) (stop func(), err error) {
	conn, err := h.bindDelayQueue()
	if err != nil {
		return nil, fmt.Errorf("delay %s: %w", h.Name, err)
	}
	packets := make(chan delayedPacket, delayLength)
	var running sync.WaitGroup
	running.Go(func() { readPackets(conn, d, packets) })
	running.Go(func() { releasePackets(conn, packets) })
	stop = func() {
		_ = conn.Close() // the rule lets packets pass while nobody reads the queue
		running.Wait()
	}
	rule := "POSTROUTING -t mangle -o eth0 -j NFQUEUE --queue-bypass --queue-num " + strconv.Itoa(delayQueue)
	script := `for i in iptables ip6tables; do $i -C $1 2>/dev/null || $i -A $1; done`
	if _, err := h.Run(ctx, "sh", "-euc", script, "sh", rule); err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}

func (h *Host) bindDelayQueue() (nfqueue.Conn, error) {
	namespace, err := os.Open(h.NetNamespace())
	if err != nil {
		return nfqueue.Conn{}, err
	}
	defer namespace.Close()
	return nfqueue.Open(int(namespace.Fd()), nfqueue.Queue{Number: delayQueue, Length: delayLength})
}

func readPackets(conn nfqueue.Conn, d time.Duration, packets chan<- delayedPacket) {
	defer close(packets)
	for {
		received, err := conn.Receive()
		if err != nil {
			return
		}
		for _, p := range received {
			packets <- delayedPacket{id: p.ID, dueAt: time.Now().Add(d)}
		}
	}
}

func releasePackets(conn nfqueue.Conn, packets <-chan delayedPacket) {
	for p := range packets {
		<-time.After(time.Until(p.dueAt))
		_ = conn.Decide(delayQueue, p.id, nfqueue.Accept) // fails after stop
	}
}
