package link

import (
	"encoding/binary"
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyLearnedNeighboursAreIgnored(t *testing.T) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fds[0])
	defer unix.Close(fds[1])
	if err := ignoreLearnedNeighbours(fds[1]); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		kind      uint16
		sender    uint32
		family    uint8
		state     uint16
		isIgnored bool
	}{
		"confirmed":        {unix.RTM_NEWNEIGH, 0, unix.AF_INET, unix.NUD_REACHABLE, true},
		"stale":            {unix.RTM_NEWNEIGH, 0, unix.AF_INET6, unix.NUD_STALE, true},
		"set by a program": {unix.RTM_NEWNEIGH, 7, unix.AF_INET, unix.NUD_REACHABLE, false},
		"failed":           {unix.RTM_NEWNEIGH, 0, unix.AF_INET, unix.NUD_FAILED, false},
		"permanent":        {unix.RTM_NEWNEIGH, 0, unix.AF_INET, unix.NUD_PERMANENT, false},
		"forwarding entry": {unix.RTM_NEWNEIGH, 0, unix.AF_BRIDGE, unix.NUD_STALE, false},
		"deleted":          {unix.RTM_DELNEIGH, 0, unix.AF_INET, unix.NUD_STALE, false},
		"link":             {unix.RTM_NEWLINK, 0, unix.AF_INET, unix.NUD_STALE, false},
	} {
		message, err := binary.Append(nil, binary.NativeEndian, struct {
			unix.NlMsghdr
			unix.NdMsg
		}{unix.NlMsghdr{Type: test.kind, Pid: test.sender}, unix.NdMsg{Family: test.family, State: test.state}})
		if err := errors.Join(err, unix.Send(fds[0], message, 0)); err != nil {
			t.Fatal(err)
		}
		if _, err := unix.Read(fds[1], message); errors.Is(err, unix.EAGAIN) != test.isIgnored {
			t.Errorf("%s: reading returned %v, want it ignored: %t", name, err, test.isIgnored)
		}
	}
}
