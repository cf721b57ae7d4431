//go:build docker

package source

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func shell(t *testing.T, format string, args ...any) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", fmt.Sprintf(format, args...)).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", format, err, out)
	}
}

func macOf(number byte) []byte { return []byte{2, 0x42, 0, 0, 0, number} }
func addr(text string) []byte  { return netip.MustParseAddr(text).AsSlice() }
func zeros(count int) []byte   { return make([]byte, count) }
func ipv4(from string) []byte {
	return slices.Concat(etherType(unix.ETH_P_IP), zeros(12), addr(from), zeros(4))
}

func arp(from string) []byte {
	return slices.Concat(etherType(unix.ETH_P_ARP), zeros(14), addr(from), zeros(10))
}

func tagged(rest []byte) []byte { return slices.Concat(etherType(unix.ETH_P_8021Q), zeros(2), rest) }

func ipv6(from string, icmp ...byte) []byte {
	header := []byte{0x60, 0, 0, 0, 0, byte(len(icmp)), unix.IPPROTO_ICMPV6, 255}
	return slices.Concat(etherType(unix.ETH_P_IPV6), header, addr(from), addr("fd00::99"), icmp)
}

func advertisement(target string) []byte {
	return ipv6("fe80::1", slices.Concat([]byte{136}, zeros(7), addr(target))...)
}

// plug adds a port with addrs to the bridge, and returns a packet socket at its other end, in a new namespace.
func plug(t *testing.T, name string, number byte, addrs ...string) *os.File {
	t.Helper()
	host, err := netns.Get()
	must(t, err)
	defer host.Close()
	inside, err := netns.New()
	must(t, err)
	defer inside.Close()
	must(t, netlink.LinkAdd(&netlink.Veth{Name: "eth0", PeerName: name, PeerNamespace: netlink.NsFd(host)}))
	link, err := netlink.LinkByName("eth0")
	must(t, err)
	must(t, netlink.LinkSetUp(link))
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	must(t, unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: binary.NativeEndian.Uint16(etherType(unix.ETH_P_ALL)), Ifindex: link.Attrs().Index}))
	must(t, netns.Set(host))
	var own []netip.Addr
	for _, text := range addrs {
		own = append(own, netip.MustParseAddr(text))
	}
	shell(t, "ip link set %s master br0 up", name)
	if len(own) > 0 {
		shell(t, "ip link set %s alias '%s'", name, Alias(net.HardwareAddr(macOf(number)), own))
	}
	shell(t, "timeout 60 sh -c 'until bridge link show dev %s | grep -q forwarding; do :; done'", name)
	socket := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { socket.Close() })
	return socket
}

// pinThread keeps frames in order, because the kernel queues them for the CPU that sent them.
func pinThread(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // never unlocked: the thread ends with the test
	var cpus unix.CPUSet
	must(t, unix.SchedGetaffinity(0, &cpus))
	for cpu := 0; cpus.Count() > 1; cpu++ {
		cpus.Clear(cpu)
	}
	must(t, unix.SchedSetaffinity(0, &cpus))
}

func TestOnlyOwnAddressesPass(t *testing.T) {
	tiertest.NeedsRoot(t, "create network namespaces")
	pinThread(t)
	must(t, unix.Unshare(unix.CLONE_NEWNET))
	shell(t, "ip link add br0 up type bridge; sysctl -qew net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0")
	const confined, router, starting, receiver, remote, earlier, later = 1, 2, 3, 4, 5, 6, 7
	sockets := map[byte]*os.File{
		confined: plug(t, "veth1", confined, "10.1.0.1", "fd00::1"),
		router:   plug(t, "veth2", router, "10.2.0.2"),
		starting: plug(t, "veth3", starting),
		receiver: plug(t, "veth4", receiver, "10.1.0.4", "fd00::4"),
		remote:   plug(t, "shoalx1", remote),
		earlier:  plug(t, "veth6", earlier),
	}
	alias := Alias(macOf(earlier), []netip.Addr{netip.MustParseAddr("10.1.0.6")})
	shell(t, "ip link set veth6 alias '%s'", NextAlias(NextAlias("", alias, true), alias, false))
	if got := NextAlias(alias, alias, true); got != alias {
		t.Errorf("a restart of the daemon frees a confined port: %q", got)
	}
	f := New(slog.New(slog.DiscardHandler))
	f.Set(Want{
		Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.5")}, MACs: [][6]byte{[6]byte(macOf(remote))},
		Confined: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/24")},
	})
	must(t, f.update())
	if got := f.Routers(); len(got) != 1 || got[0][5] != earlier {
		t.Errorf("routers: %v", got)
	}

	// passes sends a frame, and then one that is not filtered.
	passes := func(from, mac byte, packet []byte) (passed bool) {
		_, err := sockets[from].Write(slices.Concat(macOf(receiver), macOf(mac), packet, []byte("probe")))
		must(t, err)
		_, err = sockets[remote].Write(slices.Concat(macOf(receiver), macOf(remote), ipv4("10.1.0.5"), []byte("last")))
		must(t, err)
		must(t, sockets[receiver].SetDeadline(time.Now().Add(time.Minute)))
		for frame := zeros(2000); ; {
			n, err := sockets[receiver].Read(frame)
			must(t, err)
			passed = passed || bytes.HasSuffix(frame[:n], []byte("probe"))
			if bytes.HasSuffix(frame[:n], []byte("last")) {
				return passed
			}
		}
	}
	for name, c := range map[string]struct {
		from, mac byte
		packet    []byte
		want      bool
	}{
		"own IPv4":                     {confined, confined, ipv4("10.1.0.1"), true},
		"own IPv6":                     {confined, confined, ipv6("fd00::1"), true},
		"own ARP":                      {confined, confined, arp("10.1.0.1"), true},
		"an ARP probe":                 {confined, confined, arp("0.0.0.0"), true},
		"own advertisement":            {confined, confined, advertisement("fd00::1"), true},
		"an unused IPv4 address":       {confined, confined, ipv4("10.1.0.9"), false},
		"an unused IPv6 address":       {confined, confined, ipv6("fd00::9"), false},
		"ARP for a task":               {confined, confined, arp("10.1.0.4"), false},
		"advertisement for a task":     {confined, confined, advertisement("fd00::4"), false},
		"a task's MAC address":         {confined, remote, ipv4("10.1.0.1"), false},
		"a VLAN tag":                   {confined, confined, tagged(ipv4("10.1.0.1")), false},
		"routed for another network":   {router, router, ipv4("198.51.100.7"), true},
		"a floating address":           {router, router, arp("10.2.0.200"), true},
		"routed for a task":            {router, router, ipv4("10.1.0.1"), false},
		"an earlier router":            {earlier, earlier, ipv4("198.51.100.7"), true},
		"an earlier router for a task": {earlier, earlier, ipv4("10.1.0.1"), false},
		"starting":                     {starting, starting, ipv4("10.1.0.3"), true},
		"starting as a local task":     {starting, starting, ipv6("fd00::1"), false},
		"starting as a remote task":    {starting, starting, ipv4("10.1.0.5"), false},
		"starting with two tags":       {starting, starting, tagged(tagged(ipv4("10.1.0.5"))), false},
	} {
		if got := passes(c.from, c.mac, c.packet); got != c.want {
			t.Errorf("%s: passed: %t, want %t", name, got, c.want)
		}
	}

	for _, damage := range []string{"", "flush ruleset", "flush table bridge " + TableName, "flush set bridge " + TableName + " " + setConfined} {
		shell(t, "nft list ruleset; nft '%s'", damage)
		repaired, err := f.Audit()
		if err != nil || (len(repaired) == 0) != (damage == "") || passes(confined, confined, ipv4("10.1.0.9")) {
			t.Errorf("after %q: repaired %q, %v", damage, repaired, err)
		}
	}
	must(t, f.release())
	sockets[later] = plug(t, "veth7", later)
	if passes(router, router, ipv4("10.1.0.5")) || passes(starting, starting, ipv4("10.1.0.5")) || passes(confined, confined, ipv4("10.1.0.9")) {
		t.Error("a stopped daemon must leave its containers filtered")
	}
	if !passes(later, later, ipv4("10.1.0.5")) || !passes(confined, confined, ipv4("10.1.0.1")) {
		t.Error("a stopped daemon must not keep a container from its own address")
	}
	must(t, Purge())
	shell(t, `test -z "$(nft list tables)"`)
}
