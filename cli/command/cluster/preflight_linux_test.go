package cluster

import (
	"net"
	"testing"
)

func TestAdvertisedIsAnAddress(t *testing.T) {
	for text, want := range map[string]string{"": "invalid IP", "192.0.2.1": "192.0.2.1", "192.0.2.1:2377": "192.0.2.1", "[fd00::1]:2377": "fd00::1", "fd00::1": "fd00::1"} {
		if got, err := advertised(text); err != nil || got.String() != want {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
	if _, err := advertised("no-such-link"); err == nil {
		t.Error("an interface that is not there is no error")
	}
	// The loopback has no address that others could reach.
	if _, err := net.InterfaceByName("lo"); err == nil {
		if got, err := advertised("lo"); err == nil {
			t.Errorf("lo: %s", got)
		}
	}
}
