//go:build docker

package volume

import (
	"os"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/id"
)

// nfsWith returns a location on an export that script mounts, in place of the kernel's NFS client.
func (n *node) nfsWith(script string) volumespec.Location {
	bin := n.t.TempDir()
	n.ok(os.WriteFile(bin+"/mount", []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	n.t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := volumespec.Storage{Driver: volumespec.NFS, Server: "127.0.0.1", Path: "/srv/" + id.New()}
	n.t.Cleanup(func() { detach(nfsMountPoint(n.cfg.Parent, s)) })
	return volumespec.Location{ID: id.New(), Storage: s, EngineName: "shoal-test-" + id.New()}
}

func TestDockerSilentNFSServerIsNamed(t *testing.T) {
	n, dir := newNode(t), t.TempDir()
	l := n.nfsWith("while [ -d " + dir + " ]; do sleep 0.1; done; exit 32")
	want := "NFS export 127.0.0.1:" + l.Path + " does not respond"
	_, err := n.Prepare(n.ctx, assignment.Volume{Location: l}, mount.Mount{})
	n.fails(err, errdefs.IsUnavailable, want)
	inventory, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{l}})
	if err != nil || inventory.Problems[l.ID] != want {
		t.Errorf("problems %q, error %v; want %q", inventory.Problems, err, want)
	}
}

func TestDockerMissingNFSClientIsNamed(t *testing.T) {
	n := newNode(t)
	err := n.Create(n.ctx, n.nfsWith("exit 32"))
	n.fails(err, errdefs.IsUnavailable, "mount NFS export 127.0.0.1:/srv/")
	if _, missing := findTool("mount.nfs"); strings.Contains(err.Error(), "nfs-common") != (missing != nil) {
		t.Errorf("got %v; looking for mount.nfs: %v", err, missing)
	}
}

func TestDockerExportThatRefusesRootNamesTheOption(t *testing.T) {
	n := newNode(t)
	export := n.sh(n.cfg.Parent, "mktemp -d $PWD/export.XXXX")
	n.sh(export, "chattr +i .") // root cannot write, as with root_squash
	t.Cleanup(func() { n.sh(export, "chattr -i .") })
	l := n.nfsWith("exec /bin/mount --bind " + export + " $7")
	_, err := n.Prepare(n.ctx, assignment.Volume{Location: l, Create: true}, mount.Mount{})
	if err == nil || !strings.Contains(err.Error(), l.Path+" must allow access by root: export it with no_root_squash") {
		t.Errorf("got %v", err)
	}
}
