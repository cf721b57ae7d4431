//go:build docker

package service

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// quick are the flags of a service on the worker whose updates are not monitored for long.
const quick = "--quiet --no-resolve-image --update-monitor 200ms --rollback-monitor 200ms --constraint node.role==worker"

func rollbackToAnyRevision(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	serves := func(version int) {
		t.Helper()
		harness.Outside.Reaches(t, harness.At(user.Host.Addr, 8100), fmt.Sprintf("version %d to", version))
	}
	user.Expect(t, "shoal service create "+quick+" --name versions -e VERSION=1 -p 8100:8080 "+harness.Image, 0)
	for version := 2; version <= 3; version++ {
		user.Expect(t, fmt.Sprintf("shoal service update --quiet --no-resolve-image --env-add VERSION=%d versions", version), 0)
		serves(version)
	}
	user.Expect(t, "shoal service rollback --quiet --to 1 versions", 0)
	serves(1)
}

func secretRotation(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	const read = "exec locked.1 /bin/web cat /run/secrets/key"
	user.Expect(t, "printf first-value | shoal secret create key -", 0)
	user.Expect(t, "shoal service create "+quick+" --name locked --secret key "+harness.Image, 0)
	user.Expect(t, "shoal "+read, 0, "first-value")
	user.Expect(t, "printf second-value | shoal secret set key -", 0)
	harness.AwaitOutput(t, user.Host, read, "second-value")
	harness.AwaitOutput(t, user.Host, "service inspect -f {{.UpdateStatus.State}} locked", "completed")
	user.Expect(t, "shoal service rollback --quiet locked && shoal "+read, 0, "first-value")
	if shown := user.Expect(t, "shoal secret versions key && shoal secret inspect key", 0); strings.Contains(shown, "-value") {
		t.Errorf("the secret is shown:\n%s", shown)
	}
}
