package link

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// ignoreLearnedNeighbours has the kernel drop the events that it sends while it confirms the addresses it has
// learned. Each peer causes several a minute, and each would wake the process.
func ignoreLearnedNeighbours(fd int) error {
	const (
		// Offsets in a message: struct nlmsghdr, then struct ndmsg.
		typeAt   = 4
		senderAt = 12
		familyAt = unix.SizeofNlMsghdr
		stateAt  = unix.SizeofNlMsghdr + 8

		load    = unix.BPF_LD | unix.BPF_ABS
		ifEqual = unix.BPF_JMP | unix.BPF_JEQ
		ifAny   = unix.BPF_JMP | unix.BPF_JSET
		learned = unix.NUD_REACHABLE | unix.NUD_STALE | unix.NUD_DELAY | unix.NUD_PROBE
	)
	// A filter loads in network byte order, but netlink uses that of the host.
	asLoaded := func(value uint16) uint32 {
		return uint32(binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, value)))
	}
	// Each jump leads to the last instruction.
	program := []unix.SockFilter{
		{Code: load | unix.BPF_H, K: typeAt},
		{Code: ifEqual, K: asLoaded(unix.RTM_NEWNEIGH), Jf: 7},
		{Code: load | unix.BPF_W, K: senderAt},
		{Code: ifEqual, K: 0, Jf: 5}, // the kernel
		{Code: load | unix.BPF_B, K: familyAt},
		{Code: ifEqual, K: unix.AF_BRIDGE, Jt: 3},
		{Code: load | unix.BPF_H, K: stateAt},
		{Code: ifAny, K: asLoaded(learned), Jf: 1},
		{Code: unix.BPF_RET, K: 0},
		{Code: unix.BPF_RET, K: 0xffffffff},
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
}
