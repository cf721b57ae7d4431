//go:build docker

package service

import (
	"os"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

// podLifecycle checks that the network and the emptyDir of a pod outlive each of its containers.
func podLifecycle(t *testing.T, s *harness.Site) {
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	user := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(user.Dir, os.DirFS("testdata/pod")))
	user.Expect(t, "shoal stack deploy --resolve-image never -c pod.yaml pod", 0)
	user.Expect(t, "shoal exec pod_app.1 touch /shared/crash", 0)
	user.Expect(t, "shoal service logs pod_backup", 0, "uploaded")
	throughMesh := "exec --container server pod_app.1 timeout 2 wget -qO- " + s.Host(1).Addr + ":30871/log"
	harness.AwaitOutput(t, s.Host(1), throughMesh, "server\napp\napp")
	user.Expect(t, "shoal top --container server pod_app", 0, "httpd")
	user.Expect(t, "shoal stack rm pod", 0)
	harness.NothingLeft(t, s, "pod")
}
