//go:build docker

package volume

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine/enginetest"
)

func TestDockerCopy(t *testing.T) {
	source, n := newNode(t), newNode(t)
	from, data := source.active(plain)
	n.sh(data, populate)
	to := n.of(volumespec.Docker)
	r, _ := source.export(from, to, "target")
	var last volumespec.Progress
	result, err := n.Copy(n.ctx, r, func(p volumespec.Progress) { last = p })
	n.ok(err)
	if last.Total < 8<<20 || last.Bytes != last.Total || result.Bytes[0] == 0 {
		t.Errorf("progress %+v, result %+v", last, result)
	}
	// A hard link is split, a file changes without a new mtime, and a directory replaces a link.
	outside := t.TempDir()
	n.sh(n.data(to), "ln -s "+outside+" new")
	n.sh(data, "rm hard fifo; echo six >hard; echo ONE >dir/a; touch -d 2020-01-02 dir/a; mkdir new; echo x >new/f")
	r.Final = true
	_, err = n.Copy(n.ctx, r, nil)
	n.ok(err)
	n.same(data, n.data(to))
	n.want(n.data(to), "stat -c %b sparse; ls "+outside, "0")

	local := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: filepath.Join(t.TempDir(), "100% odd #name")})
	_, err = n.Copy(n.ctx, volumerpc.CopyRequest{From: to, To: local}, nil)
	n.fails(err, errdefs.IsFailedPrecondition, "does not exist")
	n.ok(os.Mkdir(local.Path, 0o700))
	again := n.of(volumespec.Directory)
	for _, r := range []volumerpc.CopyRequest{{From: to, To: local}, {From: local, To: again, Final: true}} {
		_, err = n.Copy(n.ctx, r, nil)
		n.ok(err)
	}
	n.same(data, n.data(again))

	for _, r.To = range []volumespec.Location{to, again} {
		_, err = n.Activate(n.ctx, r.To)
		n.ok(err)
		_, err = n.Copy(n.ctx, r, nil)
		n.fails(err, errdefs.IsConflict, "active")
	}
}

func TestDockerCopyIsRefused(t *testing.T) {
	source, n := newNode(t), newNode(t)
	from, data := source.active(directory)
	n.sh(data, "head -c 3M /dev/urandom >f")
	to := n.location(volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs("2m")})
	try := func(r volumerpc.CopyRequest) error {
		_, err := n.Copy(n.ctx, r, nil)
		return err
	}
	r, _ := source.export(from, to, "another node")
	n.fails(try(r), errdefs.IsPermissionDenied, "another node")
	r, _ = source.export(from, to, "target")
	n.fails(try(r), errdefs.IsFailedPrecondition, "not enough space")
	n.want(n.data(to), "ls -A", "")
	n.ok(source.SetAside(n.ctx, from))
	n.ok(source.Delete(n.ctx, from))
	n.fails(try(r), errdefs.IsNotFound, "does not exist")
	r.Ticket = "unknown"
	n.fails(try(r), errdefs.IsUnavailable, "ticket")
	t.Run("missing tools", func(t *testing.T) {
		t.Setenv("PATH", t.TempDir())
		n.fails(try(r), errdefs.IsFailedPrecondition, "rsync is not installed")
		_, err := n.ListBackups(n.ctx, volumerpc.Repository{URL: data, Password: "password"})
		n.fails(err, errdefs.IsFailedPrecondition, "restic is not installed")
	})
}

func TestDockerCopyResumes(t *testing.T) {
	tiertest.FullOnly(t)
	source, n := newNode(t), newNode(t)
	from, data := source.active(directory)
	n.sh(data, populate+"; head -c 300M /dev/urandom >big")
	source.isSlow = true
	to := n.of(volumespec.Directory)
	r, server := source.export(from, to, "target")
	_, err := n.Copy(n.ctx, r, func(p volumespec.Progress) {
		if p.Bytes > 0 {
			server.CloseClientConnections()
		}
	})
	n.fails(err, errdefs.IsUnavailable, "interrupted")
	n.sh(n.data(to), "test -s big")

	began, first := make(chan struct{}), make(chan error)
	begin := sync.OnceFunc(func() { close(began) })
	go func() {
		_, err := n.Copy(n.ctx, r, func(volumespec.Progress) { begin() })
		first <- err
	}()
	<-began
	final := r
	final.Final = true
	_, err = n.Copy(n.ctx, final, nil)
	n.ok(err)
	n.fails(<-first, errdefs.IsUnavailable, "superseded")
	n.same(data, n.data(to))
}

// TestDockerCopyFromABlockedSourceEnds takes stallTime.
func TestDockerCopyFromABlockedSourceEnds(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	source := newNode(t)
	target := newNode(t)
	from, data := source.active(directory)
	source.sh(data, "head -c 300M /dev/urandom >big")
	source.isSlow = true
	r, _ := source.export(from, target.of(volumespec.Directory), "target")
	stopSender := sync.OnceFunc(func() {
		source.sh("/", fmt.Sprintf("pkill -STOP -P %d -f -- --config=%s", os.Getpid(), source.cfg.StateDir))
	})
	_, err := target.Copy(target.ctx, r, func(volumespec.Progress) { stopSender() })
	target.fails(err, errdefs.IsFailedPrecondition, "on the source node, rsync was blocked")

	_, err = target.Copy(target.ctx, r, nil)
	target.ok(err)
	target.sh(data, "cmp big "+target.data(r.To)+"/big")
}

func TestDockerSnapshot(t *testing.T) {
	tiertest.FullOnly(t)
	image := enginetest.Image(t)
	for _, method := range []string{"rsync", "reflink"} {
		t.Run(method, func(t *testing.T) {
			n, s := newNode(t), directory
			if n.image = image; method == "reflink" {
				_, s.Path = n.active(xfs)
			}
			from, data := n.active(s)
			n.sh(data, populate)
			name := n.task("db.1", assignment.Volume{Location: from})
			state := func(want string) { t.Helper(); n.want("/", "docker inspect -f {{.State.Status}} "+name, want) }
			to := n.location(s)
			_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: to, Final: true}, nil)
			n.fails(err, errdefs.IsUnavailable, name)
			if got := canReflink(data, n.data(to)); got != (method == "reflink") {
				t.Skipf("reflink support is %t here", got)
			}
			take := func(q volumespec.Quiesce) error {
				result, err := n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: to}}, Quiesce: q}, nil)
				if err == nil && (result.Paused == 0 || result.TakenAt.IsZero() || len(result.Bytes) != 1) {
					t.Errorf("result %+v", result)
				}
				state("running")
				return err
			}
			pass, fail := []string{"/probe", "exit", "0"}, []string{"/probe", "exit", "7"}
			for range 2 {
				n.sh(data, "date +%N >changed")
				n.ok(take(volumespec.Quiesce{Pre: pass, Post: pass}))
				n.same(data, n.data(to))
			}
			err = take(volumespec.Quiesce{Pre: fail, Post: fail})
			n.fails(err, errdefs.IsFailedPrecondition, "pre-snapshot command exited with code 7")
			n.fails(err, errdefs.IsFailedPrecondition, "post-snapshot command exited with code 7")
			n.fails(take(volumespec.Quiesce{Pre: []string{"/probe"}, Timeout: 200 * time.Millisecond}), errdefs.IsFailedPrecondition, "did not finish")
			n.fails(take(volumespec.Quiesce{PauseTimeout: time.Millisecond}), errdefs.IsFailedPrecondition, "pause timeout")

			// The daemon was killed during a pause.
			n.ok(os.WriteFile(n.journalPath(), []byte(`{"Containers":["gone","`+name+`"]}`), 0o600))
			n.ok(n.engine.Pause(n.ctx, name))
			ctx, cancel := context.WithCancel(n.ctx)
			var running sync.WaitGroup
			running.Go(func() { New(n.cfg).Run(ctx) })
			n.waitFor("the journal to be removed", func() bool { return !exists(n.journalPath()) })
			cancel()
			running.Wait()
			state("running")
		})
	}
}

func TestDockerBackup(t *testing.T) {
	tiertest.FullOnly(t)
	for _, kind := range []string{"directory", "s3"} {
		t.Run(kind, func(t *testing.T) {
			n := newNode(t)
			repo, target := volumerpc.Repository{URL: t.TempDir() + "/repo", Password: "open sesame"}, xfs
			if kind == "s3" {
				s3 := httptest.NewServer(gofakes3.New(s3mem.New()).Server())
				defer s3.Close()
				repo.URL, repo.Env = "s3:"+s3.URL+"/bucket/prefix", []string{"AWS_ACCESS_KEY_ID=test-id", "AWS_SECRET_ACCESS_KEY=test-key"}
				target = plain
			}
			from, data := n.active(directory)
			n.sh(data, populate)
			_, err := n.ListBackups(n.ctx, repo)
			n.fails(err, errdefs.IsNotFound, "no repository")
			request := volumerpc.BackupRequest{From: from, Repository: repo, Volume: "db.1", TakenAt: time.Now().Add(-time.Hour)}
			var last volumespec.Progress
			first, err := n.Backup(n.ctx, request, func(p volumespec.Progress) { last = p })
			n.ok(err)
			repeated, err := n.Backup(n.ctx, request, nil)
			n.ok(err)
			list, err := n.ListBackups(n.ctx, repo)
			n.ok(err)
			if len(list) != 1 || list[0].ID != first.BackupID || list[0].ID != repeated.BackupID || list[0].Volume != "db.1" ||
				!list[0].TakenAt.Equal(request.TakenAt) || list[0].Bytes < 8<<20 || last.Bytes < 8<<20 {
				t.Fatalf("backups %+v after %+v and %+v, progress %+v", list, first, repeated, last)
			}
			restore := volumerpc.RestoreRequest{To: n.location(target), Repository: repo, BackupID: first.BackupID}
			for range 2 {
				_, err = n.RestoreBackup(n.ctx, restore, nil)
				n.ok(err)
				n.same(data, n.data(restore.To))
			}
			restore.BackupID = "missing"
			_, err = n.RestoreBackup(n.ctx, restore, nil)
			n.fails(err, errdefs.IsNotFound, "no backup")
			request.Repository.Password = "another"
			_, err = n.Backup(n.ctx, request, nil)
			n.fails(err, errdefs.IsFailedPrecondition, "password")
			request.Repository.URL = data + "/repo"
			_, err = n.Backup(n.ctx, request, nil)
			n.fails(err, errdefs.IsInvalidArgument, "inside the volume")
		})
	}
}

func TestDockerBackupRemovesStaleLocks(t *testing.T) {
	tiertest.FullOnly(t)
	n, dir := newNode(t), t.TempDir()
	from, data := n.active(directory)
	n.sh(data, populate)
	n.sh(dir, `export RESTIC_REPOSITORY=$PWD RESTIC_PASSWORD=secret; restic --no-cache init; mkfifo input; exec 3<>input
		restic --no-cache backup --stdin <input >/dev/null 2>&1 &
		until ls locks | grep -qx '[0-9a-f]*'; do sleep 0.05; done; kill -9 $!; wait $! || true`)
	_, err := n.Backup(n.ctx, volumerpc.BackupRequest{From: from, Repository: volumerpc.Repository{URL: dir, Password: "secret"}, Volume: "db"}, nil)
	n.ok(err)
	if locks := n.sh(dir, "ls locks"); strings.TrimSpace(locks) != "" {
		t.Errorf("locks remain: %s", locks)
	}
}

func TestDockerCopyOfANearlyFullImage(t *testing.T) {
	n := newNode(t)
	from, data := n.active(volumespec.Storage{Driver: volumespec.Directory})
	to := n.of(volumespec.XFS)
	to.Size = 320 << 20
	n.sh(data, "yes | head -c 150M > big")
	_, err := n.Copy(t.Context(), volumerpc.CopyRequest{From: from, To: to}, nil)
	n.ok(err)
	n.sh(data, "echo changed | dd of=big conv=notrunc status=none")
	_, err = n.Copy(t.Context(), volumerpc.CopyRequest{From: from, To: to, Final: true}, nil)
	n.ok(err)
	n.sh(data, "cmp big "+n.data(to)+"/big")
}

func TestDockerSnapshotCopiesWhatCannotBeCloned(t *testing.T) {
	tiertest.FullOnly(t)
	n := newNode(t)
	storage := directory
	_, storage.Path = n.active(xfs)
	from, data := n.active(storage)
	// A file on another file system cannot be cloned, like one with chattr +C on Btrfs.
	n.sh(data, "mkdir other; mount -t tmpfs tmpfs other; echo rows >other/table")
	t.Cleanup(func() { n.sh(data, "umount -l other") })
	to := n.location(storage)
	_, err := n.Snapshot(n.ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: from, To: to}}}, nil)
	n.ok(err)
	n.want(n.data(to), "cat other/table", "rows")
}

func TestDockerCopyLeavesSELinuxLabelsAlone(t *testing.T) {
	const attributes = `python3 -c 'import os; print(sorted(os.listxattr(".")))'`
	n := newNode(t)
	from, data := n.active(directory)
	to := n.location(directory)
	n.ok(n.Create(n.ctx, to))
	n.sh(data, `python3 -c 'import os; os.setxattr(".", "user.a", b"1")'`)
	n.sh(n.data(to), `python3 -c 'import os; os.setxattr(".", "security.selinux", b"system_u:object_r:container_file_t:s0")'`)
	_, err := n.Copy(n.ctx, volumerpc.CopyRequest{From: from, To: to, Final: true}, nil)
	n.ok(err)
	n.want(n.data(to), attributes, "['security.selinux', 'user.a']")
}
