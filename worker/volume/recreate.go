package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
	"shoal/internal/host/durable"
	"shoal/worker/engine"
)

const (
	// recreatingDir, in the default parent, has a journal for each volume that is being recreated.
	recreatingDir = ".recreating"
	// engineDataDir and engineOptionsFile are the engine's entries in the directory of a volume.
	engineDataDir     = "_data"
	engineOptionsFile = "opts.json"

	recreateTime = time.Minute
	// recreateSpace must be free, or the engine might remove a volume and fail to create it again.
	recreateSpace = 16 << 20
)

var errVolumeInUse = errors.New("a container refers to it")

// recreation changes the options of a plain volume, which the engine sets only at creation. Meanwhile the
// data is in a second volume, because no other place is certain to be on the same file system and safe
// from a prune. It is only renamed, so it keeps its identity.
type recreation struct {
	journal string // the file that has the engine.Volume to create
	shell   string // the engine's directory above the data
	holder  string // the name of the second volume
	held    string // its directory, which takes the entries of shell
}

func (a *Agent) recreationOf(ctx context.Context, name string) (recreation, error) {
	engineDir, parent, err := a.roots(ctx)
	key := fmt.Sprintf("%.12x", sha256.Sum256([]byte(name)))
	holder := "shoal-recreating-" + key
	return recreation{
		journal: filepath.Join(parent, recreatingDir, key+".json"),
		shell:   filepath.Join(engineDir, name),
		holder:  holder,
		held:    filepath.Join(engineDir, holder, engineDataDir),
	}, err
}

// engineKey is locked for changing while the data of an engine volume is elsewhere, and for reading to exclude that.
func engineKey(name string) string { return "engine/" + name }

// recreate gives a volume other options. It is errVolumeInUse if a container refers to it.
func (a *Agent) recreate(ctx context.Context, want engine.Volume) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recreateTime) // a stopping daemon finishes it
	defer cancel()
	r, err := a.recreationOf(ctx, want.Name)
	if err != nil {
		return err
	}
	_, release, err := a.locks.acquire(ctx, changing, engineKey(want.Name))
	if err != nil {
		return err
	}
	defer release()
	switch users, err := a.engine.VolumeUsers(ctx, want.Name); {
	case err != nil:
		return err
	case len(users) > 0:
		return errVolumeInUse
	}
	if err := r.begin(want); err != nil {
		return err
	}
	err = a.moveToHolder(ctx, r)
	return errors.Join(err, a.finishRecreation(ctx, r))
}

func (r recreation) begin(want engine.Volume) error {
	if exists(r.journal) {
		return apierr.Unavailable("volume %s is being created again", want.Name)
	}
	if err := checkSpace(r.shell, recreateSpace); err != nil {
		return err
	}
	dir := filepath.Dir(r.journal)
	for _, path := range []string{filepath.Dir(dir), dir} {
		if err := os.MkdirAll(path, 0o700); err != nil {
			return err
		}
		if err := durable.SyncDir(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return writeJSON(r.journal, want)
}

func (a *Agent) moveToHolder(ctx context.Context, r recreation) error {
	// With that label, no inventory lists it.
	holder := engine.Volume{Name: r.holder, Driver: "local", Options: protectedOptions(), Labels: map[string]string{locationLabel: r.holder}}
	if _, err := a.createDurably(ctx, holder); err != nil {
		return fmt.Errorf("create volume %s: %w", r.holder, err)
	}
	if err := moveExtras(r.shell, r.held); err != nil {
		return err
	}
	// It leaves last, so a volume without it has nothing to lose.
	return rename(filepath.Join(r.shell, engineDataDir), filepath.Join(r.held, engineDataDir))
}

// moveExtras moves what shoal or a user has put beside the data of a volume.
func moveExtras(from, to string) error {
	entries, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		name := entry.Name()
		if name == engineDataDir || name == engineOptionsFile {
			continue
		}
		if err := rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return err
}

// finishRecreation returns the data from the holder, at whichever step the recreation has stopped.
func (a *Agent) finishRecreation(ctx context.Context, r recreation) error {
	var want engine.Volume
	if err := readJSON(r.journal, &want); err != nil || want.Name == "" {
		return err
	}
	if data := filepath.Join(r.held, engineDataDir); exists(data) {
		err := a.replaceEmptied(ctx, r, want)
		if err == nil {
			err = rename(data, filepath.Join(r.shell, engineDataDir))
		}
		if err != nil {
			return apierr.Unavailable("the data of volume %s is in %s and cannot return: %v", want.Name, data, err)
		}
	}
	if err := moveExtras(r.held, r.shell); err != nil {
		return err
	}
	if err := removeEmpty(r.held); err != nil {
		return err
	}
	if err := a.engine.RemoveVolume(ctx, r.holder); ignoreNotFound(err) != nil {
		return apierr.Unavailable("remove volume %s: %v", r.holder, err)
	}
	return durable.Remove(r.journal)
}

// removeEmpty precedes the removal of a volume, so that the kernel confirms that no data goes with it.
func removeEmpty(dir string) error {
	if err := unix.Rmdir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "rmdir", Path: dir, Err: err}
	}
	return nil
}

// replaceEmptied creates the volume that the data returns to. If a container has begun to use the old one, that stays.
func (a *Agent) replaceEmptied(ctx context.Context, r recreation, want engine.Volume) error {
	data := filepath.Join(r.shell, engineDataDir)
	users, err := a.engine.VolumeUsers(ctx, want.Name)
	if err != nil {
		return err
	}
	isMounted := len(users) > 0 && exists(data)
	if isMounted || removeEmpty(data) != nil {
		return fmt.Errorf("another volume has taken its name; save what that has, remove its containers, and run: docker volume rm %s", want.Name)
	}
	switch err := a.engine.RemoveVolume(ctx, want.Name); {
	case errdefs.IsConflict(err):
		return nil
	case ignoreNotFound(err) != nil:
		return err
	}
	_, err = a.createDurably(ctx, want)
	return err
}

// resumeRecreation waits for a recreation of the volume, or finishes one that was interrupted.
func (a *Agent) resumeRecreation(ctx context.Context, name string) error {
	r, err := a.recreationOf(ctx, name)
	if err != nil || !exists(r.journal) {
		return err
	}
	_, release, err := a.locks.acquire(ctx, changing, engineKey(name))
	if err != nil {
		return err
	}
	defer release()
	return a.finishRecreation(ctx, r)
}

func (a *Agent) resumeRecreations(ctx context.Context) error {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return err
	}
	journals, _ := filepath.Glob(filepath.Join(parent, recreatingDir, "*.json")) // fails only for a malformed pattern
	var errs []error
	for _, journal := range journals {
		var want engine.Volume
		err := readJSON(journal, &want)
		if err == nil {
			err = a.resumeRecreation(ctx, want.Name)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// holdStill keeps the data of an engine volume in its place until release is called. It fails if it is not there now.
func (a *Agent) holdStill(ctx context.Context, name string) (release func(), _ error) {
	r, err := a.recreationOf(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, release, err = a.locks.acquire(ctx, reading, engineKey(name)); err != nil {
		return nil, err
	}
	if exists(r.journal) {
		release()
		return nil, apierr.Unavailable("volume %s is being created again", name)
	}
	return release, nil
}
