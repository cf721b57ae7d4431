package volume

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/host/durable"
)

// initLockFile is locked in the directory of a repository while it is initialized.
const initLockFile = ".shoal-init"

// ListBackups implements volumerpc.Agent. The oldest backup is first.
func (a *Agent) ListBackups(ctx context.Context, r volumerpc.Repository) (backups []volumespec.Backup, _ error) {
	list, err := newRepository(ctx, r).list(ctx)
	for _, s := range list {
		if s.tag("image") == "" {
			backups = append(backups, s.backup())
		}
	}
	if len(list) > 0 {
		a.rememberRepository(ctx, r.URL)
	}
	slices.SortStableFunc(backups, func(a, b volumespec.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	return backups, err
}

// repositoryMarker exists if this node has seen backups at the URL. The leader's record of
// that is lost when the cluster is restored from an earlier state. It is kept with the
// volumes, so it survives leaving the cluster.
func (a *Agent) repositoryMarker(ctx context.Context, url string) (string, error) {
	_, parent, err := a.roots(ctx)
	return filepath.Join(parent, ".repositories", fmt.Sprintf("%x", sha256.Sum256([]byte(filepath.Clean(url))))), err
}

func (a *Agent) rememberRepository(ctx context.Context, url string) {
	marker, err := a.repositoryMarker(ctx, url)
	if err == nil && !exists(marker) {
		err = cmp.Or(os.MkdirAll(filepath.Dir(marker), 0o700), durable.Write(marker, nil))
	}
	if err != nil {
		a.cfg.Log.Warn("failed to record that a repository has backups", "error", err)
	}
}

// prepareRepository initializes a repository or removes the locks of killed runs, and lists it.
func (a *Agent) prepareRepository(ctx context.Context, r repository, startOver bool) ([]stored, error) {
	// Two concurrent runs of restic init would leave a repository with two master keys.
	_, unlock, err := a.locks.acquire(ctx, using, "repository/"+r.URL)
	if err != nil {
		return nil, err
	}
	defer unlock()
	marker, err := a.repositoryMarker(ctx, r.URL)
	if err != nil {
		return nil, err
	}
	list, err := r.list(ctx)
	switch {
	case err == nil:
		return list, r.run(ctx, nil, "unlock")
	case !errdefs.IsNotFound(err):
		return nil, err
	case !startOver && exists(marker):
		return nil, errdefs.ErrDataLoss.WithMessage(fmt.Sprintf("%v, but it has had backups; check that it is mounted", err))
	case filepath.IsAbs(r.URL):
		return nil, r.initDirectory(ctx)
	}
	return nil, r.run(ctx, nil, "init")
}

// initDirectory also excludes the nodes that the leader does not know of: those of a former
// leader or another cluster, and those that reach the directory by another path.
func (r repository) initDirectory(ctx context.Context) error {
	if err := os.MkdirAll(r.URL, 0o700); err != nil {
		return apierr.Precondition("create the repository: %v", err)
	}
	lock, err := os.OpenFile(filepath.Join(r.URL, initLockFile), os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return apierr.Precondition("create the repository: %v", err)
	}
	defer lock.Close()
	// Other errors mean that the file system has no locks.
	for errors.Is(unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		if err := backoff.Pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	if exists(filepath.Join(r.URL, "config")) {
		return nil
	}
	for _, name := range []string{"keys", "snapshots"} {
		if dir := filepath.Join(r.URL, name); isDir(dir) && !isEmpty(dir) {
			return apierr.Precondition("repository %s has %s but no file config; restore that file, or choose another directory",
				r.URL, name)
		}
	}
	return r.run(ctx, nil, "init")
}
