//go:build docker

package ingress

import (
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const (
	deployBlog = " shoal stack deploy --quiet --resolve-image never -c blog.yaml blog"
	blogURL    = "http://blog.test/"
	blogPort   = "http://blog.test:8099/"
)

func (s *site) writeBlog(t *testing.T, strategy string) {
	s.write(t, "blog.yaml", `
services:
  web:
    image: `+harness.Image+`
    environment: {VERSION: "${VERSION:-1}", FAIL_PERCENT: "${FAIL_PERCENT:-0}", LISTEN_DELAY: "${DELAY:-0s}"}
    ports: ["8099:8080"]
    x-route: blog.test:8080,tls=off
    deploy: {replicas: 2, update_config: {monitor: 1s, order: start-first, `+strategy+`}}
`)
}

// shareOf returns the percentage of n new connections through each host that reach version 2.
func (s *site) shareOf(t *testing.T, url string, n int) int {
	reached := 0
	for i := range 3 * n {
		got, _ := s.getOnce(t, s.Host(1+i%3).Addr, url)
		harness.Contains(t, got, hello)
		if strings.Contains(got, "version 2") {
			reached++
		}
	}
	return 100 * reached / (3 * n)
}

func (s *site) badCanary(t *testing.T) {
	s.writeBlog(t, "x-canary: {steps: [10%, 50%], hold: 1m}")
	s.user.Expect(t, deployBlog, 0)
	s.serves(t, blogURL, hello)
	s.user.Expect(t, "VERSION=2 FAIL_PERCENT=5"+deployBlog+" --detach", 0)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "canary at 10%")
	began, stop := time.Now(), s.measure(t, blogURL, 5*time.Millisecond, 0, t.Logf)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "canary update aborted", "requests failed, against 0.0%")
	t.Logf("the canary was aborted after %s", time.Since(began))
	if share := stop(); share >= 0.01 {
		t.Errorf("clients saw %.1f%% errors", 100*share)
	}
	harness.AwaitOutput(t, s.Host(1), "stack history blog", "revision 2 failed")
}

func (s *site) blueGreen(t *testing.T) {
	s.writeBlog(t, "x-blue-green: {promote: manual, preview: next.test}")
	finish := s.load(t, blogURL, 10*time.Millisecond, 0)
	s.user.Expect(t, "VERSION=2 DELAY=3s"+deployBlog+" --detach", 0)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "waiting for promotion")
	preview, _ := s.getOnce(t, s.Host(1).Addr, "http://next.test/")
	harness.Contains(t, preview, "version 2")
	onlyServes := func(version string, share int) {
		t.Helper()
		s.user.Expect(t, "shoal exec blog_web web get http://127.0.0.1:8080", 0, version)
		for _, url := range []string{blogURL, blogPort} {
			s.serves(t, url, version)
			if got := s.shareOf(t, url, 8); got != share {
				t.Errorf("%s: %d%% reach version 2, want %d%%", url, got, share)
			}
		}
	}
	onlyServes("version 1", 0)
	s.user.Expect(t, "shoal stack promote --quiet blog", 0)
	onlyServes("version 2", 100)
	s.user.Expect(t, "shoal stack abort --quiet blog", 0)
	onlyServes("version 1", 0)
	finish()
}

// TestHealthyCanary crosses a canary with a leader kill, a drain and a cluster restore.
func TestHealthyCanary(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := newSite(t)
	s.writeBlog(t, "x-canary: {steps: [10%, 20%, manual], hold: 10s, min_requests: 50, max_p95: 5s}")
	s.user.Expect(t, deployBlog, 0)
	s.serves(t, blogURL, hello)
	finish := s.load(t, blogURL, 10*time.Millisecond, 0)
	s.user.Expect(t, "VERSION=2"+deployBlog+" --detach", 0)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "canary at 10%")
	leader := s.Leader(t, s.Host(1))
	harness.Must(t, leader.Daemon().Kill9())
	harness.StartDaemon(t, leader)
	s.AwaitReady(t, leader, 3)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "canary at 20%", "waiting for promotion")
	s.user.Expect(t, "shoal node drain h3", 0)
	for _, url := range []string{blogURL, blogPort} {
		if got := s.shareOf(t, url, 500); got < 14 || got > 25 {
			t.Errorf("%s: %d%% reach the canary, want 20%%", url, got)
		}
	}
	t.Log(s.user.Expect(t, "shoal service top blog_web && shoal service ps blog_web", 0, "P95", "(new)"))
	s.user.Expect(t, "shoal node demote h2 h3 && shoal backup --show-key >key && shoal backup cluster.backup", 0)
	s.user.Expect(t, "shoal service promote --quiet blog_web", 0)
	finish()
	s.user.Expect(t, "shoal restore --key-file key cluster.backup", 0)
	harness.AwaitOutput(t, s.Host(1), "why blog_web", "canary at 20%", "waiting for promotion")
	s.serves(t, blogURL, "version 1")
}
