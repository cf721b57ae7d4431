package filter

import (
	"fmt"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A SYN replaces the conntrack entry of an ended connection only if a side has sent a FIN or
// the client has sent a reset. After a reset by the server, it keeps the entry's translation
// for 10 s, and each refusal restarts that time. A task that stops resets the connections whose
// requests it has not read, so a client that reuses its port would reach the stopped task.

// closeInit is IP_CT_TCP_FLAG_CLOSE_INIT, which the kernel sets at the first FIN. Its only
// effect is to let a SYN replace the entry after the connection has ended.
const closeInit = 0x04

// pinsClientPort reports whether a TCP entry could send a later connection from the same port
// to one of the removed backends.
func (d doomed) pinsClientPort(entry []byte) bool {
	tcp := attrOf(attrBytes(entry, nl.CTA_PROTOINFO), nl.CTA_PROTOINFO_TCP)
	if tcp == nil {
		return false
	}
	for _, direction := range []uint16{nl.CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, nl.CTA_PROTOINFO_TCP_FLAGS_REPLY} {
		flags := attrOf(tcp, direction)
		if len(flags) > 0 && flags[0]&closeInit != 0 {
			return false
		}
	}
	_, target, _ := tupleOf(attrBytes(entry, nl.CTA_TUPLE_ORIG))
	backend, _, _ := tupleOf(attrBytes(entry, nl.CTA_TUPLE_REPLY))
	isRemoved := d.stopped[backend] || d.gone[backend]
	return isRemoved && target != backend
}

// allowReopen lets a new connection replace the entry, however the current one ends. Unlike
// deleting the entry, this does not harm a connection that is open or has replaced it meanwhile.
func (c flow) allowReopen() error {
	info := nl.NewRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO, nil)
	tcp := info.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO_TCP, nil)
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_FLAGS_REPLY, []byte{closeInit, closeInit}) // value and mask

	r := c.request(nl.IPCTNL_MSG_CT_NEW) // without NLM_F_CREATE, it only updates
	r.AddData(info)
	if _, err := r.Execute(unix.NETLINK_NETFILTER, 0); err != nil && !isGone(err) {
		return fmt.Errorf("update conntrack entry: %w", err)
	}
	return nil
}
