//go:build docker

package install

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

func loadWeb(t *testing.T, l *lab.Lab) {
	t.Helper()
	harness.Must(t, l.LoadImage(t.Context(), lab.WebImage("web:1", harness.WebBin(t))))
}

// shell runs scripts on one host, and returns their standard output and standard error.
type shell struct {
	t   testing.TB
	run func(script string) (string, error)
}

// systems boots hosts that have systemd, an engine and the image web:1, but not shoal.
func systems(t *testing.T, n int) (*lab.Lab, []shell) {
	t.Helper()
	l := lab.ForTest(t, lab.Config{Hosts: n, NoEngines: true, PerHost: []lab.HostConfig{{}}})
	var shells []shell
	for _, h := range l.Hosts() {
		system, err := h.BootSystemd(t.Context())
		harness.Must(t, err)
		t.Cleanup(func() {
			if t.Failed() {
				journal, err := system.Shell(context.WithoutCancel(t.Context()), "journalctl --lines 20 --output cat")
				t.Logf("journal of %s: %v\n%s", h.Name, err, journal)
			}
		})
		shells = append(shells, shell{t, func(script string) (string, error) { return system.Shell(t.Context(), script) }})
	}
	loadWeb(t, l)
	return l, shells
}

func (s shell) succeeds(script string, want ...string) string {
	s.t.Helper()
	return s.expect(true, script, want)
}

func (s shell) fails(script string, want ...string) {
	s.t.Helper()
	s.expect(false, script, want)
}

func (s shell) expect(success bool, script string, want []string) string {
	s.t.Helper()
	out, err := s.run(script)
	s.t.Logf("$ %s\n%s", script, out)
	if (err == nil) != success {
		s.t.Fatalf("want success %v, got %v", success, err)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			s.t.Errorf("the output lacks %q", text)
		}
	}
	return out
}

func (s shell) eventually(script string) {
	s.t.Helper()
	harness.Must(s.t, lab.WaitFor(s.t.Context(), 2*time.Minute, script, func() (string, bool) {
		out, err := s.run(script)
		return fmt.Sprint(out, err), err == nil
	}))
}
