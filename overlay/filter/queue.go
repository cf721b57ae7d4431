package filter

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"

	"shoal/overlay/hold"
)

// prioStarting follows destination NAT, shoal's and the engine's.
const prioStarting = -90

// queueFunc returns the statement that sends a packet to an NFQUEUE. If no process
// reads the queue, the packet is dropped, or with bypass accepted.
type queueFunc func(q hold.Queue, bypass bool) []expr.Any

func nativeQueue(q hold.Queue, bypass bool) []expr.Any {
	e := &expr.Queue{Num: uint16(q), Total: 1}
	if bypass {
		e.Flag = expr.QueueFlagBypass
	}
	return []expr.Any{e}
}

// compatQueue uses the iptables target, for kernels without nft_queue.
func compatQueue(q hold.Queue, bypass bool) []expr.Any {
	info := make(xt.Unknown, 8) // struct xt_NFQ_info_v3: queuenum, queues_total, flags
	binary.NativeEndian.PutUint16(info, uint16(q))
	binary.NativeEndian.PutUint16(info[2:], 1)
	if bypass {
		binary.NativeEndian.PutUint16(info[4:], 1)
	}
	return []expr.Any{&expr.Target{Name: "NFQUEUE", Rev: 3, Info: &info}}
}

// ProbeQueues finds a queue statement that the kernel supports.
func (f *Filter) ProbeQueues() error {
	if f.queue != nil {
		return nil
	}
	var failures error
	for _, queue := range []queueFunc{nativeQueue, compatQueue} {
		err := probe(queue(hold.QueueVIP, false))
		if err == nil {
			f.queue = queue
			return nil
		}
		failures = errors.Join(failures, err)
	}
	return fmt.Errorf("the kernel supports neither nft_queue nor xt_NFQUEUE: %w", failures)
}

// probe adds a rule to a table that the same transaction deletes.
func probe(exprs []expr.Any) error {
	conn, err := dial()
	if err != nil {
		return err
	}
	t := conn.AddTable(&nftables.Table{Name: TableName + "_probe", Family: nftables.TableFamilyINet})
	conn.AddRule(&nftables.Rule{Table: t, Chain: conn.AddChain(&nftables.Chain{Name: "probe", Table: t}), Exprs: exprs})
	conn.DelTable(t)
	return conn.Flush()
}

// observe starts a target's chain with the rules for its Demand. Queueing from the
// chain that otherwise picks a backend leaves no moment in which neither happens.
func (b *batch) observe(c *nftables.Chain, t target) {
	if t.Demand == (Demand{}) {
		return
	}
	add := func(parts ...[]expr.Any) {
		b.conn.AddRule(&nftables.Rule{Table: b.table, Chain: c, Exprs: rule(parts...)})
	}
	queue := hold.QueueVIP
	if t.verdicts == mapPort {
		queue = hold.QueuePort
		// Internal networks cannot reach published ports, so they must not wake them.
		add(loadIIF(), in(b.known(setInternal)), verdict(expr.VerdictReturn))
	}
	if t.Hold {
		// Without bypass, clients retransmit while the daemon restarts. The
		// connection is counted when it is released and passes this chain again.
		add(b.queue(queue, false))
		return
	}
	add(count(t.Counter))
}

// queueStarting queues the first packet of each connection to Want.Starting. The
// forward hook is too late: the kernel does not queue packets that a bridge floods.
func (b *batch) queueStarting(w Want) {
	if !w.Queues {
		return
	}
	pre := b.chain("starting", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, prioStarting)
	out := b.chain("starting_out", nftables.ChainTypeFilter, nftables.ChainHookOutput, prioStarting)
	for _, f := range families() {
		translated := rule(ctUnconfirmed(), ctTranslated(), isFamily(f), []expr.Any{daddr(f, reg)}, in(b.sets[f.starting]))
		pre(translated, b.queue(hold.QueueTranslated, true))
		out(translated, b.queue(hold.QueueTranslated, true))
		pre(ctUnconfirmed(), linkAndDestination(f), in(b.sets[f.startingOn]), b.queue(hold.QueueDirect, true))
	}
}

func addStarting(add func(set string, key []byte), list []Starting) {
	for _, s := range list {
		f := familyOf(s.Addr)
		add(f.starting, s.Addr.AsSlice())
		add(f.startingOn, append(linkName(s.Link), s.Addr.AsSlice()...))
	}
}

// ctUnconfirmed matches packets of connections that are not in the conntrack table yet.
func ctUnconfirmed() []expr.Any {
	const confirmed = 1 << 3 // IPS_CONFIRMED
	return []expr.Any{
		&expr.Ct{Register: reg, Key: expr.CtKeySTATUS},
		&expr.Bitwise{SourceRegister: reg, DestRegister: reg, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(confirmed), Xor: make([]byte, 4)},
		cmp(expr.CmpOpEq, make([]byte, 4)),
	}
}
