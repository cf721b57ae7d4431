//go:build docker

package volume

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
)

// follow runs the command at the end of an error.
func (n *node) follow(err error) {
	n.t.Helper()
	_, command, _ := strings.Cut(err.Error(), " with: ")
	n.sh("/", command)
}

func TestDockerUnmountedDisk(t *testing.T) {
	n := newNode(t)
	disk, point := t.TempDir(), t.TempDir()
	n.sh(disk, "mkdir class photos; touch "+point+"/stray; mount --bind . "+point)
	t.Cleanup(func() { n.sh("/", "umount "+point+" || true") })
	class := volumespec.Storage{Driver: volumespec.Directory, Path: filepath.Join(point, "class")}
	registered, bound := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: point}), n.of(volumespec.Docker)
	registered.External, bound.External = true, true
	device := &mount.Driver{Options: map[string]string{"type": "none", "o": "bind", "device": filepath.Join(point, "photos")}}
	uses := map[string]func() error{
		"registered directory": func() error {
			_, err := n.Prepare(n.ctx, assignment.Volume{Location: registered}, mount.Mount{})
			return err
		},
		"device of a plain volume": func() error {
			m := mount.Mount{VolumeOptions: &mount.VolumeOptions{DriverConfig: device}}
			_, err := n.Prepare(n.ctx, assignment.Volume{Location: bound, Create: true}, m)
			return err
		},
		"new volume of a class": func() error {
			_, err := n.Prepare(n.ctx, assignment.Volume{Location: n.location(class), Create: true}, mount.Mount{})
			return err
		},
	}
	request := volumerpc.InventoryRequest{Locations: []volumespec.Location{registered}, Paths: []string{class.Path}}
	for _, use := range uses {
		n.ok(use())
	}
	_, err := n.Inventory(n.ctx, request)
	n.ok(err)

	n.sh("/", "umount "+point+"; mkdir "+point+"/{class,photos}")
	for name, use := range uses {
		if err := use(); !errdefs.IsUnavailable(err) {
			t.Errorf("%s without its disk: %v", name, err)
		}
	}
	_, _, _, err = n.read(n.ctx, registered)
	n.fails(err, errdefs.IsFailedPrecondition, "not mounted")
	got, err := n.Inventory(n.ctx, request)
	if err != nil || len(got.Space)+len(got.Locations) > 0 || !strings.Contains(got.Problems[registered.ID], "not mounted") {
		t.Errorf("inventory without the disk: %+v, %v", got, err)
	}

	n.sh(disk, "mount --bind . "+point)
	for _, use := range uses {
		n.ok(use())
	}
	n.sh("/", "umount "+point)
	for _, use := range uses {
		n.follow(use())
		n.ok(use())
	}
}

func TestDockerSharedStorageThatWasNeverMounted(t *testing.T) {
	n := newNode(t)
	v := assignment.Volume{Location: n.location(volumespec.Storage{Driver: volumespec.Shared, Path: t.TempDir()}), Create: true, Established: true}
	_, err := n.Prepare(n.ctx, v, mount.Mount{})
	n.fails(err, errdefs.IsUnavailable, "lacks the other volumes")
	n.follow(err)
	_, err = n.Prepare(n.ctx, v, mount.Mount{})
	n.ok(err)
}

func TestDockerMovedDataRoot(t *testing.T) {
	n := newNode(t)
	l, old := n.active(directory)
	n.sh(old, "echo monday >log")
	moved := t.TempDir()
	n.sh(n.cfg.Parent, "cp -a . "+moved)
	n.cfg.Parent = moved
	n.sh(old, "echo tuesday >>log; touch -d '+1 minute' log")

	_, _, _, err := n.read(n.ctx, l)
	n.fails(err, errdefs.IsUnavailable, "the old copy has later writes")
	_, err = n.Prepare(n.ctx, assignment.Volume{Location: l}, mount.Mount{})
	n.fails(err, errdefs.IsUnavailable, "the old copy has later writes")
	n.follow(err)
	_, err = n.Prepare(n.ctx, assignment.Volume{Location: l}, mount.Mount{})
	n.ok(err)
	v, err := n.engine.Volume(n.ctx, l.EngineName)
	if err != nil || !within(v.Options["device"], moved) {
		t.Fatalf("the engine's volume is %+v, %v; want it below %s", v, err, moved)
	}
	n.want(v.Options["device"], "cat log", "monday\ntuesday")
}
