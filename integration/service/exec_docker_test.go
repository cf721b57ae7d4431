//go:build docker

package service

import (
	"testing"

	"shoal/integration/harness"
)

// execAndCopy reaches a task on the worker from the manager, with both command lines.
func execAndCopy(t *testing.T, s *harness.Site) {
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	docker := "docker -H unix://" + user.Host.ShoalSocket()
	user.Expect(t, "shoal service create "+quick+" --name remote "+harness.Image+" /bin/web talk 20 1", 0)
	id := s.ContainerOf(t, s.Host(2), "remote")
	user.Expect(t, "echo from-shoal >note && shoal cp note remote.1:/tmp/a && "+docker+" exec "+id+" /bin/web cat /tmp/a", 0, "from-shoal")
	user.Expect(t, "echo from-docker >note && "+docker+" cp note "+id+":/tmp/b && shoal cp remote.1:/tmp/b back && cmp note back", 0)
	user.Expect(t, "echo piped | shoal exec -i remote.1 /bin/web cat /dev/stdin", 0, "piped")
	user.Expect(t, "shoal exec remote.1 /bin/web exit 7", 7)
	harness.AwaitOutput(t, user.Host, "logs remote", "xxx")
}
