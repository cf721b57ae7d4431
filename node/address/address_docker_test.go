//go:build docker

package address

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

func TestFloatingAddressIsNotAdvertised(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	err := unix.Unshare(unix.CLONE_NEWNET)
	if err != nil {
		tiertest.Unavailable(t, err)
	}
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(`link add eth0 up type bridge
addr add 192.0.2.100/32 dev eth0 valid_lft 60 preferred_lft 0
addr add 192.0.2.1/24 dev eth0
`)
	out, err := ip.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for advertise, want := range map[string]string{"": "192.0.2.1:2377", "eth0": "192.0.2.1:2377", "192.0.2.100": ""} {
		got, err := Resolve("", advertise)
		if got.Advertise != want {
			t.Errorf("%q: got %q, %v; want %q", advertise, got.Advertise, err, want)
		}
	}
}
