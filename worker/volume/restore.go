package volume

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/versions"

	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/host/durable"
)

// RestoreBackup implements volumerpc.Agent. The target changes only if it succeeds.
func (a *Agent) RestoreBackup(ctx context.Context, r volumerpc.RestoreRequest, report volumerpc.Report) (volumerpc.Result, error) {
	repo := newRepository(ctx, r.Repository)
	list, err := repo.list(ctx)
	if err != nil {
		return volumerpc.Result{}, err
	}
	list = slices.DeleteFunc(list, func(s stored) bool { return r.BackupID == "" || !strings.HasPrefix(s.ID, r.BackupID) })
	switch {
	case len(list) == 0:
		return volumerpc.Result{}, notFound("the repository has no backup %q", r.BackupID)
	case len(list) > 1:
		return volumerpc.Result{}, apierr.Invalid("backup ID %q is ambiguous; give more characters", r.BackupID)
	case list[0].unreadable:
		return volumerpc.Result{}, apierr.Precondition(`backup %s is unreadable; examine the repository with "restic check"`, r.BackupID)
	}
	b := list[0].backup()
	result := volumerpc.Result{Bytes: []int64{b.Bytes}, TakenAt: b.TakenAt, BackupID: b.ID}
	if r.Verify && r.To.ID == "" {
		progress := pass{source: sourceScan{usage: usage{Apparent: b.Bytes}}, report: report}
		return result, repo.asDataLoss(ctx, repo.readAll(ctx, list[0].ID, progress.reportBytes))
	}
	err = a.fill(ctx, r.To, func(ctx context.Context, to place) error {
		if done, _ := os.ReadFile(to.file(restoredFile)); string(done) == list[0].ID { // missing: not restored yet
			return nil
		}
		if err := os.RemoveAll(to.partial()); err != nil {
			return err
		}
		size := usage{Apparent: b.Bytes, Allocated: *b.Allocated}
		err := repo.restore(ctx, list[0].ID, pass{to: to, source: sourceScan{usage: size}, report: report}, r.Verify)
		return errors.Join(err, os.RemoveAll(to.partial()))
	})
	return result, err
}

// readAll downloads every file of a backup without storing it. progress may be nil.
func (r repository) readAll(ctx context.Context, id string, progress func(int64)) error {
	// restic dump ends without an error at an unreadable directory.
	if err := r.run(ctx, io.Discard, "ls", "--no-lock", id); err != nil {
		return err
	}
	var done int64
	return r.eachFile(ctx, id, true, func(_ string, size int64, content io.Reader) error {
		_, err := io.Copy(io.Discard, content)
		if done += size; progress != nil {
			progress(done)
		}
		return err
	})
}

func (r repository) restore(ctx context.Context, id string, t pass, verify bool) error {
	if err := checkSpace(t.to.data, t.source.Allocated); err != nil {
		return err
	}
	partial := t.to.partial()
	watching, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { // restic before 0.16 reports no progress
		for backoff.Pause(watching, 2*time.Second) == nil {
			if u, err := measure(watching, partial); err == nil {
				t.reportBytes(min(u.Allocated, t.source.Apparent))
			}
		}
	})
	err := r.extract(ctx, id, partial, t.source.usage, verify)
	if verify && checkSpace(t.to.data, 1<<20) == nil { // a full disk is no fault of the backup
		err = r.asDataLoss(ctx, err)
	}
	stop()
	watcher.Wait()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(partial)
	if err != nil || len(entries) != 1 || !entries[0].IsDir() {
		return errors.Join(apierr.Precondition("backup %.8s does not hold exactly one directory", id), err)
	}
	if err := flush(partial); err != nil {
		return err
	}
	if err := replace(t.to.data, filepath.Join(partial, entries[0].Name())); err != nil {
		return err
	}
	t.reportBytes(t.source.Apparent)
	return durable.Write(t.to.file(restoredFile), []byte(id))
}

// extract writes a backup to dir. size.Allocated is 0 if the backup does not record it.
func (r repository) extract(ctx context.Context, id, dir string, size usage, verify bool) error {
	s, err := space(filepath.Dir(dir))
	if err != nil {
		return err
	}
	args := append(restoreArgs(ctx, dir), "--no-lock", "--verify="+strconv.FormatBool(verify), id)
	// Keeping the holes takes a second download, so a few percent of them are filled if there is room.
	tight := size.Apparent > s.Free/2 && size.Allocated < size.Apparent
	if tight || size.Allocated > 0 && size.Apparent-size.Allocated > size.Apparent/20 {
		excludes, err := r.restoreSparse(ctx, id, dir, size.Apparent, s.Free)
		if err != nil {
			return err
		}
		args = append(args, excludes...)
	}
	return r.run(ctx, nil, args...)
}

// restoreArgs begins the arguments of a restore to dir. Recent versions remove the attributes that a
// file did not have in the backup, which fails for the label that SELinux gives it.
func restoreArgs(ctx context.Context, dir string) []string {
	args := []string{"restore", "--target", dir}
	path, err := findTool(volumerpc.Restic)
	if err == nil && versions.GreaterThanOrEqualTo(programVersion(ctx, path), "0.18") {
		args = append(args, "--exclude-xattr", selinuxLabel)
	}
	return args
}
