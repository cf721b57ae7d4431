package lab

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/budget"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// ForTest builds a lab for one test. When the test ends the lab is closed and
// must have left nothing; when it failed, the ends of the daemons' logs are
// printed first, and all logs are kept (see KeepLogs). Without cfg.PerHost,
// hosts run the engine that $SHOAL_LAB_ENGINE names.
// It waits until the machine has room for the hosts. The test is skipped if a download fails.
func ForTest(t testing.TB, cfg Config) *Lab {
	t.Helper()
	if cfg.PerHost == nil {
		cfg.PerHost = []HostConfig{{Engine: os.Getenv("SHOAL_LAB_ENGINE")}}
	}
	// The commands in hosts inherit the environment, and must not reach the developer's own cluster.
	if err := errors.Join(os.Unsetenv("SHOAL_HOST"), os.Unsetenv("SHOAL_TOKEN")); err != nil {
		t.Fatal(err)
	}
	cfg.Name = cmp.Or(cfg.Name, t.Name())
	budget.ReserveHosts(t, cfg.Hosts)
	l, err := New(t.Context(), cfg)
	if errors.Is(err, debian.ErrDownload) {
		tiertest.Unavailable(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			l.dump(t)
		}
		if err := l.Close(); err != nil {
			t.Errorf("close the lab: %v", err)
		}
		for _, leak := range l.Leaks() {
			t.Errorf("the lab left behind: %s", leak)
		}
	})
	return l
}

func (l *Lab) dump(t testing.TB) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(l.Dir(), "h*", "daemon.log"))
	if err != nil {
		t.Log(err)
	}
	for _, log := range logs {
		t.Logf("--- end of %s\n%s", log, tail(log, 3000))
	}
	dir, err := l.KeepLogs()
	if err != nil {
		t.Log(err)
	}
	if dir != "" {
		t.Logf("the hosts' logs are in %s", dir)
	}
}
