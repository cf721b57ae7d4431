//go:build docker

package service

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/integration/harness"
)

const (
	updatedCompose = `services:
  web:
    image: ` + harness.Image + `
    environment: {VERSION: %q}
    deploy: {replicas: 3}
`
	defaultHealthCheck = `    healthcheck: {test: [CMD, /bin/web, check, "http://127.0.0.1:8080"]}` + "\n"
)

// BenchmarkHealthCheckedUpdate times the deploy of a changed variable to three replicas on three managers, with a
// health check at Docker's default interval. It compares that with the same deploy without the check, and in Swarm.
func BenchmarkHealthCheckedUpdate(b *testing.B) {
	own := harness.FormSite(b, 3, 3)
	swarm := harness.FormSwarmSite(b, 3, 3)
	way := func(stack, check string, deploy func(args ...string)) harness.Way {
		file := filepath.Join(b.TempDir(), "compose.yaml")
		update := func() time.Duration {
			harness.Must(b, os.WriteFile(file, fmt.Appendf(nil, updatedCompose+check, rand.Text()), 0o600))
			began := time.Now()
			deploy("stack", "deploy", "--detach=false", "--resolve-image", "never", "-c", file, stack)
			return time.Since(began)
		}
		update()
		return timed(stack, update)
	}
	withShoal := func(args ...string) { harness.Shoal(b, own.Host(1), args...) }
	withSwarm := func(args ...string) {
		_, err := swarm.Host(1).Run(b.Context(), append([]string{harness.DockerBin(), "-H", "unix://" + swarm.Host(1).DockerSocket()}, args...)...)
		harness.Must(b, err)
	}
	reportRatio(b, way("checked", defaultHealthCheck, withShoal), way("unchecked", "", withShoal), way("swarm", defaultHealthCheck, withSwarm))
}
