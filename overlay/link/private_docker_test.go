//go:build docker

package link

import (
	"net/netip"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestGatewayBecomesTheFirstAddress(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("needs root: %v", err)
	}
	sh := func(script string) string {
		out, err := exec.Command("sh", "-ec", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		return string(out)
	}
	sh("ip link add shoalb1 up type bridge; ip addr add 10.0.1.2/32 dev shoalb1; ip addr add 10.0.1.1/24 dev shoalb1")
	l, _ := New(nil)
	_, err := l.Apply(Want{Bridges: []Bridge{{Name: "shoalb1"}}, Addrs: []Addr{{"shoalb1", netip.MustParsePrefix("10.0.1.2/32")}}, Private: []string{"shoalb1"}})
	if addrs := sh("ip -4 -br addr show shoalb1"); err != nil || !strings.Contains(addrs, "10.0.1.1/24 10.0.1.2/32") {
		t.Errorf("addresses %q, error %v", addrs, err)
	}
	if routes := sh("ip -4 route show table all"); routes != "" {
		t.Errorf("the host has routes to a private bridge:\n%s", routes)
	}
}
