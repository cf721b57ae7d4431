//go:build docker

package volume

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/api/volumespec"
)

func TestDockerImageStaysPreallocated(t *testing.T) {
	n := newNode(t)
	l, data := n.active(xfs)
	n.sh(data, "fstrim . || true")
	n.want(filepath.Join(n.cfg.Parent, l.ID), "echo $(($(stat -c %b image) >= 320 << 11))", "1")
}

func TestDockerExportsAreOutsideTheDataRoot(t *testing.T) {
	n, bin, export := newNode(t), t.TempDir(), t.TempDir()
	n.ok(os.WriteFile(bin+"/mount", []byte("#!/bin/sh\nexec /bin/mount --bind "+export+" $7\n"), 0o700))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := volumespec.Storage{Driver: volumespec.NFS, Server: "127.0.0.1", Path: export}
	dir := nfsMountPoint(n.cfg.Parent, s)
	t.Cleanup(func() { detach(dir) })
	mounts := func(want string) {
		t.Helper()
		n.want("/", "findmnt -rno TARGET | grep "+filepath.Base(dir)+" || true", want)
	}
	outside := filepath.Join(nfsRoot, filepath.Base(dir))
	n.sh("/", "mkdir -p "+dir+"; /bin/mount --bind "+export+" "+dir) // as feature level 2 left it
	l, data := n.active(s)
	n.sh(data, "echo rows >f")
	mounts(outside)

	n.unmountExports(n.ctx, time.Now().Add(-time.Minute))
	_, _, release, err := n.read(n.ctx, l)
	n.ok(err)
	n.unmountExports(n.ctx, time.Now())
	release()
	mounts(outside)
	n.unmountExports(n.ctx, time.Now())
	mounts("")

	// A restarted daemon finds the mount, and removes it when it stops.
	n.want(n.data(l), "cat f", "rows")
	restarted := New(n.cfg)
	ctx, cancel := context.WithCancel(n.ctx)
	var running sync.WaitGroup
	running.Go(func() { restarted.Run(ctx) })
	n.waitFor("the mount to be found", func() bool { return len(restarted.exports.idle(time.Now())) > 0 })
	cancel()
	running.Wait()
	mounts("")

	n.data(l)
	n.ok(os.RemoveAll(n.cfg.Parent))
	n.want(export, "cat "+l.ID+"/data/f", "rows")
}
