//go:build docker

package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/worker/engine/enginetest"
)

func TestDockerLeavingUnmountsWhatIsUnused(t *testing.T) {
	n := newNode(t)
	n.image = enginetest.Image(t)
	class, foreign := t.TempDir(), filepath.Join(t.TempDir(), "other")
	idle, idleData := n.active(xfs)
	_, classData := n.active(volumespec.Storage{Driver: volumespec.XFS, Path: class})
	written, writtenData := n.active(xfs)
	_, openData := n.active(xfs)
	n.sh("/", "mkdir -p "+foreign+"/mnt; cd "+foreign+"; truncate -s 320M image; mkfs.xfs -q image; mount -o loop image mnt")
	t.Cleanup(func() { n.sh(foreign, "umount mnt") })
	n.sh(idleData, "echo rows >f")
	writer := n.task("db.1", assignment.Volume{Location: written})
	open, err := os.Open(openData)
	n.ok(err)
	defer open.Close()
	export := n.nfsWith("exec /bin/mount --bind " + t.TempDir() + " $7")
	n.ok(n.Create(n.ctx, export))
	t.Setenv("PATH", strings.SplitN(os.Getenv("PATH"), ":", 2)[1]) // the real mount again

	mounted := func(want bool, dirs ...string) {
		t.Helper()
		for _, dir := range dirs {
			if source, err := mountSource(dir); err != nil || (source != "") != want {
				t.Errorf("%s: mounted from %q, error %v; want mounted=%v", dir, source, err, want)
			}
		}
	}
	n.fails(New(n.cfg).UnmountAll(n.ctx), errdefs.IsUnavailable, writer)
	mounted(false, filepath.Dir(idleData), filepath.Dir(classData), nfsMountPoint(n.cfg.Parent, export.Storage))
	mounted(true, filepath.Dir(writtenData), filepath.Dir(openData), foreign+"/mnt")

	n.kill(writer)
	open.Close()
	n.ok(New(n.cfg).UnmountAll(n.ctx))
	mounted(false, filepath.Dir(writtenData), filepath.Dir(openData))
	n.want(n.data(idle), "cat f", "rows")
}
