package hold

import "shoal/overlay/nfqueue"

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

type verdict = nfqueue.Verdict

const (
	drop   = nfqueue.Drop
	accept = nfqueue.Accept
	repeat = nfqueue.Repeat
)

// queueLength bounds each queue, for all services together.
const queueLength = 16 * MaxHeld

// kernelQueues is bound to all queues.
type kernelQueues struct{ conn nfqueue.Conn }

func openQueues() (queues, error) {
	var all []nfqueue.Queue
	for q := QueueVIP; q <= QueueDirect; q++ {
		// A full queue must not block a task that listens.
		all = append(all, nfqueue.Queue{Number: uint16(q), Length: queueLength, FailOpen: q >= QueueTranslated})
	}
	conn, err := nfqueue.Open(0, all...)
	if err != nil {
		return nil, err
	}
	return kernelQueues{conn}, nil
}

func (q kernelQueues) receive() (packets []packet, err error) {
	received, err := q.conn.Receive()
	for _, p := range received {
		packets = append(packets, packet{queue: Queue(p.Queue), id: p.ID, flow: parseFlow(p.Start)})
	}
	return packets, err
}

func (q kernelQueues) decide(p packet, v verdict) error {
	return q.conn.Decide(uint16(p.queue), p.id, v)
}

func (q kernelQueues) close() error { return q.conn.Close() }
