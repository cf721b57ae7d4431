//go:build docker

package link

import (
	"context"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/overlay/nlwatch"
)

func TestStartAndStopOfAContainerAreRoutine(t *testing.T) {
	inNamespace(t)
	run(t, "ip link add vethother type veth peer name vethothers")
	run(t, "ip link add docker0 address 02:42:00:00:00:01 type bridge")
	for _, command := range []string{"vethother master docker0", "vethother up", "vethothers up", "docker0 up"} {
		run(t, "ip link set "+command)
	}
	l := newLinks(t)
	socket, err := l.subscribe()
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{
		"ip link add vethhost type veth peer name vethguest",
		"ip link set vethhost master docker0 up",
		"ip link set vethguest up",
		"ip addr add fe80::1/64 dev vethhost nodad",
		"ip link del vethhost",
		"ip rule add priority 9005 table 77", // ends the list
	} {
		run(t, command)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	containers := containerLinks{}
	others := map[uint16]int{}
	err = nlwatch.Receive(ctx, socket, func(messages []syscall.NetlinkMessage) {
		for _, m := range messages {
			if !containers.isRoutine(m.Header.Type, m.Data) && l.concerns(m.Header.Type, m.Data) {
				others[m.Header.Type]++
			}
			if m.Header.Type == unix.RTM_NEWRULE {
				cancel()
			}
		}
	})
	if ctx.Err() == nil {
		t.Fatal(err)
	}
	for _, kind := range []uint16{unix.RTM_DELLINK, unix.RTM_DELNEIGH, unix.RTM_NEWADDR, unix.RTM_DELADDR, unix.RTM_NEWNETCONF, unix.RTM_DELNETCONF} {
		if others[kind] > 0 {
			t.Errorf("%d messages of type %d cause an audit", others[kind], kind)
		}
	}
}
