//go:build docker

package volume

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/test/tiertest"
)

func TestDockerLiveBackup(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	repo, outside := n.newRepository(), t.TempDir()
	n.sh(outside, "for i in $(seq 300); do echo outside >$i; done")
	r, data := n.request(repo, "uploads", "echo kept >file; ln -s file link; mkdir dir; for i in $(seq 300); do echo inside >dir/$i; done")
	r.Live = true

	withChanges := func(change func(i int), backUp func()) {
		ctx, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		defer writer.Wait()
		defer stop()
		writer.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				change(i)
			}
		})
		backUp()
	}
	temporary := func(i int) string { return filepath.Join(data, fmt.Sprint("tmp", i)) }
	var result volumerpc.Result
	withChanges(func(i int) {
		_ = os.WriteFile(temporary(i), nil, 0o600) // the backup must succeed either way
		_ = os.Remove(temporary(i - 20))
	}, func() { result = n.backUp(r) })
	list, err := n.ListBackups(n.ctx, repo)
	n.ok(err)
	if result.Check != volumespec.CheckReadBack || len(list) != 1 || !list[0].Live {
		t.Fatalf("result %+v, backups %+v", result, list)
	}
	restore := volumerpc.RestoreRequest{To: n.location(directory), Repository: repo, BackupID: result.BackupID}
	_, err = n.RestoreBackup(n.ctx, restore, nil)
	n.ok(err)
	n.want(n.data(restore.To), "cat link dir/300; readlink link", "kept\ninside\nfile")

	n.ok(os.Symlink(outside, filepath.Join(data, "swapped")))
	withChanges(func(int) {
		_ = unix.Renameat2(unix.AT_FDCWD, data+"/dir", unix.AT_FDCWD, data+"/swapped", unix.RENAME_EXCHANGE) // as above
	}, func() {
		if swapped, err := n.Backup(n.ctx, r, nil); err == nil {
			n.want(repo.URL, restic+"dump "+swapped.BackupID+" / | grep -ac outside$ || true", "0")
		}
	})

	n.sh(data, `python3 -c 'import sqlite3; sqlite3.connect("dir.data").execute("create table t(a)")'`)
	_, err = n.Backup(n.ctx, r, nil)
	n.fails(err, errdefs.IsFailedPrecondition, `"dir.data" belongs to a database`)

	readOnly := volumerpc.RestoreRequest{Repository: repo, BackupID: result.BackupID, Verify: true}
	_, err = n.RestoreBackup(n.ctx, readOnly, nil)
	n.ok(err)
	n.sh(repo.URL, `for pack in data/*/*; do chmod u+w $pack; head -c $(stat -c %s $pack) /dev/zero >zeros; mv zeros $pack; done`)
	_, err = n.RestoreBackup(n.ctx, readOnly, nil)
	n.fails(err, errdefs.IsDataLoss, "")
}
