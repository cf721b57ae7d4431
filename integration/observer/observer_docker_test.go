//go:build docker

package observer

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

const (
	hostCount         = 3
	firstDatabasePort = 15432
	// shortSeed is the seed of CI. Its events are fixed, so that a longer table takes none of them away.
	shortSeed = 1
	// shortScript needs the port check, the wait for open requests, old tasks that serve during an update and
	// a rename, a check that follows redirects, and the rollback of a route and a mounted file.
	shortScript = "release:app crash-allow:web loopback:app bad-login:web rename:web rollback:web"
)

func TestObserver(t *testing.T) {
	t.Parallel()
	defaultSeeds := 1
	if tiertest.Full() {
		defaultSeeds = 12
	}
	firstSeed := harness.Setting(t, "OBSERVER_SEED", shortSeed)
	var plans [][]step
	for i := range harness.Setting(t, "OBSERVER_SEEDS", defaultSeeds) {
		plans = append(plans, planSeed(t, firstSeed+i))
	}

	s := newSite(t)
	var seeds errgroup.Group
	seeds.SetLimit(max(1, harness.Setting(t, "OBSERVER_PARALLEL", 4)))
	for i, steps := range plans {
		seed := firstSeed + i
		seeds.Go(func() error {
			t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
				runSeed(t, newStack(t, s, seed, firstDatabasePort+i), seed, steps)
			})
			return nil
		})
	}
	t.Run("Guards", s.checkGuards)
	harness.Must(t, seeds.Wait())
}

func planSeed(t *testing.T, seed int) []step {
	t.Helper()
	p := newPlanner(seed)
	script := os.Getenv("OBSERVER_SCRIPT")
	switch {
	case script != "":
		harness.Must(t, p.addScript(script))
	case seed == shortSeed:
		harness.Must(t, p.addScript(shortScript))
	default:
		source := mathrand.New(mathrand.NewPCG(uint64(seed), 1))
		for range harness.Setting(t, "OBSERVER_EVENTS", 6) {
			p.addRandom(source)
		}
	}
	return p.steps
}

func runSeed(t *testing.T, s *stack, seed int, steps []step) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("seed %d failed; replay its events with:\nOBSERVER_SEED=%[1]d OBSERVER_SEEDS=1 OBSERVER_SCRIPT='%s' "+
				"make docker PKGS=integration/observer ARGS=-v", seed, scriptOf(steps))
		}
	}()
	for number, planned := range steps {
		s.judge(t, number, planned)
		if number == 0 {
			s.traffic.start(t, s.client, s.proxies, planned.after, workloads)
		}
	}
}

// site is the cluster that all seeds share.
type site struct {
	*harness.Site
	// Commands run on managers, and clients connect to proxies.
	managers, proxies []*lab.Host

	shoalBin         string
	downloadFile     string
	downloadChecksum uint32
}

// manager returns the one that runs the command of a step.
func (s *site) manager(planned step) *lab.Host { return s.managers[(planned.host-1)%len(s.managers)] }

func newSite(t *testing.T) *site {
	t.Helper()
	return newSiteOn(t, harness.FormSite(t, hostCount, hostCount, lab.HostConfig{Engine: "newest"}))
}

func newSiteOn(t *testing.T, cluster *harness.Site) *site {
	t.Helper()
	content := make([]byte, downloadBytes)
	rand.Read(content)
	s := &site{
		Site: cluster, managers: cluster.Hosts(), proxies: cluster.Hosts(),
		shoalBin:         harness.ShoalBin(t),
		downloadFile:     filepath.Join(t.TempDir(), "download"),
		downloadChecksum: crc32.ChecksumIEEE(content),
	}
	harness.Must(t, os.WriteFile(s.downloadFile, content, 0o644))
	python := debian.RootFS{
		Name: "python", Packages: []string{"python3"},
		Programs: []string{"usr/bin/python3", "usr/bin/python3.*"}, Files: []string{"usr/lib/python3.*"},
	}
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Nginx(), debian.PostgreSQL(), python))
	return s
}
