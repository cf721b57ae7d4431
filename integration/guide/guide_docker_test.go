//go:build docker

package guide

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
	"shoal/internal/backoff"
	"shoal/internal/test/tiertest"
)

// TestGuides starts where the tutorial ends, with a fourth host that is not in the cluster.
func TestGuides(t *testing.T) {
	t.Parallel()
	s := harness.NewSite(t, 4)
	StandIn(t, s, "nginx:stable", debian.Nginx())
	StandIn(t, s, "postgres:17", debian.PostgreSQL())
	for _, h := range s.Hosts() {
		harness.StartDaemon(t, h)
	}
	first := s.Host(1)
	harness.Must(t, s.InitCluster(t.Context(), first, "--advertise-addr", first.Addr))
	token := strings.TrimSpace(harness.Shoal(t, first, "join-token", "--quiet", "manager"))
	for _, h := range s.Hosts()[1:3] {
		harness.Shoal(t, h, "join", "--token", token, first.Addr)
	}
	s.AwaitReady(t, first, 3)

	t.Run("CI", func(t *testing.T) { NewReader(t, s).Follow(t, "docs/guides/ci.md") })
	t.Run("Staging", func(t *testing.T) { onLaptop(t, s).Follow(t, "docs/guides/staging.md") })
	t.Run("Helm", func(t *testing.T) {
		tiertest.FullOnly(t)
		NewReader(t, s).Follow(t, "docs/guides/helm.md")
	})
	t.Run("OnCall", func(t *testing.T) {
		tiertest.FullOnly(t)
		followOnCall(t, s, "docs/guides/on-call.md")
	})
	t.Run("PostgresUpgrade", func(t *testing.T) {
		tiertest.FullOnly(t)
		newer := debian.PostgreSQL()
		newer.Suite = "trixie"
		StandIn(t, s, "postgres:trixie", newer)
		StandIn(t, s, "postgres:15", debian.PostgreSQL())
		r := onLaptop(t, s)
		r.Replace["postgres:17"] = "postgres:trixie"
		r.Follow(t, "docs/guides/postgres-upgrade.md")
	})
	url, bucket := s.StartS3(t) // it must outlast the guide that stores the repository
	t.Run("PostgresAndHosts", func(t *testing.T) {
		tiertest.FullOnly(t)
		r := NewReader(t, s)
		r.Replace["s3.example.com"] = url
		r.Setup["h1#"] = "export AWS_ACCESS_KEY_ID=test-id AWS_SECRET_ACCESS_KEY=test-key\n"
		r.Follow(t, "docs/guides/postgres.md")
		rebootOnSSH(t, r)
		r.Follow(t, "docs/guides/hosts.md")
		harness.Contains(t, harness.Shoal(t, first, "exec", "pg_db", "psql", "-c", "TABLE notes"), "first note")

		example := readSteps(t, "README.md")[0]
		harness.Shoal(t, first, "stack", "deploy", "-c", r.Save(t, example.file, example.content), "readme")
	})
	t.Run("ReplicatedPostgres", func(t *testing.T) { // with the repository of the previous guide
		tiertest.FullOnly(t)
		base, err := debian.Patroni().Install(t.Context())
		harness.Available(t, err)
		harness.EngineDocker(t, first, "import", filepath.Join(base, "rootfs.tar"), "debian:13-slim")
		r := NewReader(t, s)
		secureURL, caFile := s.ServeTLS(t, gofakes3.New(bucket).Server())
		ca, err := os.ReadFile(caFile)
		harness.Must(t, err)
		r.Replace["s3://s3.example.com/backups/postgres"] = fmt.Sprintf("s3:%s/backups/postgres\n  ca: %q", secureURL, ca)
		r.Setup["h1#"] = "export DOCKER_BUILDKIT=0 DOCKER_HOST=unix://" + first.DockerSocket() + " SHOAL_HOST=unix://" + first.ShoalSocket() + "\n"
		r.Follow(t, "docs/guides/postgres-ha.md")
	})
}

// onLaptop returns a reader whose prompt laptop$ reaches the cluster.
func onLaptop(t *testing.T, s *harness.Site) *Reader {
	t.Helper()
	r := NewReader(t, s)
	r.Setup["laptop$"] = "export SHOAL_HOST=unix://" + s.Host(1).ShoalSocket() + "\n"
	return r
}

// rebootOnSSH gives the client an ssh command that has the test restart the host.
func rebootOnSSH(t *testing.T, r *Reader) {
	t.Helper()
	// Lab hosts that started in the same clock tick have one boot ID, and the client would take another for itself.
	harness.Must(t, r.site.Host(4).Restart(t.Context()))
	harness.Must(t, os.Chmod(r.Save(t, "ssh", "#!/bin/sh\ntouch reboot-$SHOAL_NODE\nexit 255\n"), 0o700))
	r.Setup["laptop$"] = "PATH=" + r.Dir + ":$PATH\n"
	var hosts sync.WaitGroup
	t.Cleanup(hosts.Wait)
	for _, h := range r.site.Hosts()[:3] {
		hosts.Go(func() {
			err := t.Context().Err()
			for err == nil && os.Remove(filepath.Join(r.Dir, "reboot-"+h.Name)) != nil {
				err = backoff.Pause(t.Context(), 100*time.Millisecond)
			}
			if err == nil {
				err = h.Restart(t.Context())
			}
			if err != nil {
				t.Errorf("%s was not rebooted: %v", h.Name, err)
			}
		})
	}
}
