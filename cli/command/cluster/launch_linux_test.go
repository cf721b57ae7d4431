package cluster

import (
	"strings"
	"testing"
)

func TestUnitQuotesItsArguments(t *testing.T) {
	d := daemonFlags{stateDir: "/var/lib/a b%c", socket: "/run/s.sock", engine: "unix:///e.sock", gossipPort: 7946}
	got := unit("/usr/bin/shoal", d)
	want := `ExecStart=/usr/bin/shoal daemon --state-dir "/var/lib/a b%%c" --socket /run/s.sock --engine unix:///e.sock --gossip-port 7946` + "\n"
	if !strings.Contains(got, want) {
		t.Errorf("unit:\n%s\nwants %s", got, want)
	}
}
