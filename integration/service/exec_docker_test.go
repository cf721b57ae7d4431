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
	copyDirectories(t, user, docker+" cp", id)
	user.Expect(t, "echo piped | shoal exec -i remote.1 /bin/web cat /dev/stdin", 0, "piped")
	user.Expect(t, "shoal exec remote.1 /bin/web exit 7", 7)
	harness.AwaitOutput(t, user.Host, "logs remote", "xxx")
}

// copyDirectories does the same with both command lines, and compares the results.
func copyDirectories(t *testing.T, user harness.User, dockerCopy, id string) {
	user.Expect(t, "mkdir -p tree/sub tree/into && echo a >tree/a && echo b >tree/sub/b && ln -s into tree/link && ln -s tree alias", 0)
	const script = `set -e; mkdir $NAME $NAME/there
$CP tree $TO:/tmp/$NAME
$CP note $TO:/tmp/$NAME/sub/
$CP note $TO:/tmp/$NAME/link
$CP tree/sub $TO:/tmp/$NAME/into
$CP alias/. $TO:/tmp/$NAME/contents
if $CP note $TO:/tmp/$NAME/missing/; then exit 1; fi
$CP $TO:/tmp/$NAME $NAME/new
$CP $TO:/tmp/$NAME/sub $NAME/there
$CP $TO:/tmp/$NAME/. $NAME/there
$CP $TO:/tmp/$NAME/. $NAME/contents`
	user.Expect(t, "NAME=docker CP='"+dockerCopy+"' TO="+id+"; "+script, 0)
	user.Expect(t, "NAME=shoal CP='shoal cp' TO=remote; "+script, 0)
	user.Expect(t, "diff -r --no-dereference docker shoal && cat shoal/contents/into/sub/b shoal/new/into/note", 0, "b\nfrom-docker")
}
