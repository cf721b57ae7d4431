package volume

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"shoal/internal/apierr"
	"shoal/internal/text/shellword"
	"shoal/worker/engine"
)

// disksDir, in the default parent, has a diskRecord for each directory outside of it that has held data.
const disksDir = ".disks"

// errUnmounted marks a directory that is no longer the one that held the data. Operations
// fail with it, and tasks wait.
var errUnmounted = errors.New("its disk is not mounted")

// diskRecord tells a directory from the mount point that appears in its place.
type diskRecord struct {
	Path       string
	Identity   string
	MountPoint string // of its file system
}

// checkDisk fails with errUnmounted if dir has held data, and is now empty or on the file
// system below its mount point. It remembers dir if that has entries or is inUse.
func (a *Agent) checkDisk(ctx context.Context, dir string, inUse bool) error {
	_, parent, err := a.roots(ctx)
	if err != nil {
		return err
	}
	file := filepath.Join(parent, disksDir, fmt.Sprintf("%x", sha256.Sum256([]byte(dir)))[:16])
	var was diskRecord
	if err := readJSON(file, &was); err != nil {
		return err
	}
	now, err := examineDisk(dir)
	if err != nil || now == was {
		return err
	}
	// Data that was copied to a new disk has another identity, and is accepted.
	unmounted := now.Identity != was.Identity && len(now.MountPoint) < len(was.MountPoint)
	emptied := was.Identity != "" && now.MountPoint == was.MountPoint && now.Identity != "" && isEmpty(dir)
	switch {
	case unmounted || emptied:
		return fmt.Errorf("%w: %w", errUnmounted, apierr.Precondition(
			"%s is not the directory that held the data; mount its disk, or accept it as it is with: rm %s", dir, shellword.Quote(file)))
	case now.Identity == "" || !inUse && isEmpty(dir):
		return nil
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), writeJSON(file, now)); err != nil {
		a.cfg.Log.Warn("failed to record the disk of a directory", "path", dir, "error", err) // a full disk must not stop deletions
	}
	return nil
}

// examineDisk describes a directory, which need not exist.
func examineDisk(dir string) (diskRecord, error) {
	r, existing := diskRecord{Path: dir}, dir
	resolved, err := filepath.EvalSymlinks(existing)
	for errors.Is(err, fs.ErrNotExist) && existing != filepath.Dir(existing) {
		existing = filepath.Dir(existing)
		resolved, err = filepath.EvalSymlinks(existing)
	}
	if err == nil && existing == dir {
		r.Identity, err = identityOf(resolved)
	}
	if err == nil {
		_, r.MountPoint, err = mountOf(resolved)
	}
	if err != nil {
		return r, apierr.Unavailable("storage %s cannot be examined: %v", dir, err)
	}
	return r, nil
}

// mountOf returns the innermost mount at or above a path without links.
func mountOf(path string) (device, point string, _ error) {
	table, err := os.ReadFile("/proc/self/mounts")
	unescape := strings.NewReplacer(`\134`, `\`, `\040`, " ", `\011`, "\t")
	for line := range strings.Lines(string(table)) {
		fields := strings.Split(line, " ")
		if len(fields) < 2 {
			continue
		}
		if dir := unescape.Replace(fields[1]); len(dir) > len(point) && within(path, dir) {
			device, point = fields[0], dir
		}
	}
	return device, point, err
}

// boundDirectory returns the directory that a volume of the local driver binds, or "".
func boundDirectory(options map[string]string) string {
	if device := options["device"]; strings.Contains(options["o"], "bind") && filepath.IsAbs(device) {
		return filepath.Clean(device)
	}
	return ""
}

// checkBound is checkDisk for the directory that a plain volume binds, if there is one.
func (a *Agent) checkBound(ctx context.Context, options map[string]string) error {
	dir := boundDirectory(options)
	if dir == "" {
		return nil
	}
	_, err := probe(ctx, &a.probes, dir, func() (struct{}, error) { return struct{}{}, a.checkDisk(ctx, dir, true) })
	return err
}

// EngineChanged makes the agent ask for the engine's data root again. Call it when the
// engine goes away or returns.
func (a *Agent) EngineChanged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.dataRoot = ""
}

// misdirected reports whether the engine volume of p leads to another directory than its
// data, as it does after the engine's data root was copied.
func (p place) misdirected(v *engine.Volume) bool {
	if v == nil || v.Labels[locationLabel] != p.ID || v.Options["device"] == "" || v.Options["device"] == p.data {
		return false
	}
	theirs, err := os.Stat(v.Options["device"])
	ours, _ := os.Stat(p.data) // SameFile is false for nil
	return err != nil || !os.SameFile(theirs, ours)
}

// checkOldCopy fails if tasks use, or have written last to, the copy of p in an earlier data root.
func (a *Agent) checkOldCopy(ctx context.Context, p place) error {
	v, err := a.findVolume(ctx, p.EngineName)
	if err != nil || !p.misdirected(v) {
		return err
	}
	old := v.Options["device"]
	if err := a.checkIdle(ctx, v.Name); err != nil {
		return fmt.Errorf("the engine's data root has moved, but %s is still mounted; restart the task: %w", old, err)
	}
	if lastWrite(ctx, old).After(lastWrite(ctx, p.data)) {
		return apierr.Unavailable("the engine's data root has moved, and the old copy has later writes; "+
			"take them over with: rsync -aHAX --delete %s %s",
			shellword.Quote(old+"/"), shellword.Quote(p.data+"/"))
	}
	return ctx.Err()
}
