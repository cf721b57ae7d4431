package tasksocket

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/docker/docker/api/types/mount"
)

// ownDirectory is the name of a directory that has only the daemon's socket and its other files.
const ownDirectory = "shoal"

// Covers returns the mounts that leave only read-only sockets in the directory that m binds.
func (s *Server) Covers(m mount.Mount) (covers []mount.Mount, err error) {
	for _, socket := range append(s.engineSockets(), s.cfg.Socket) {
		target, isInside := targetOf(m, socket)
		isCovered := slices.ContainsFunc(covers, func(c mount.Mount) bool { return c.Target == target })
		if isInside && !isCovered {
			covers = append(covers, mount.Mount{Type: mount.TypeBind, Source: filepath.Join(s.dir, readOnlySocket), Target: target, ReadOnly: true})
		}
	}
	if len(covers) == 0 {
		return nil, nil
	}
	if err := s.serve(readOnlySocket); err != nil {
		return nil, err
	}
	// The sockets of other tasks are hidden. So is the daemon's whole directory where possible, because the
	// kernel removes a mount when the file under it is deleted, as the daemon's socket is at each restart.
	hidden := []string{s.dir}
	if parent := filepath.Dir(s.dir); filepath.Base(parent) == ownDirectory {
		hidden = []string{parent, s.dir}
	}
	for _, dir := range hidden {
		if target, isInside := targetOf(m, dir); isInside {
			empty := &mount.TmpfsOptions{SizeBytes: int64(os.Getpagesize()), Mode: 0o755} // the runtime creates a mount point in it
			return append(covers, mount.Mount{Type: mount.TypeTmpfs, Target: target, TmpfsOptions: empty}), nil
		}
	}
	return covers, nil
}

// targetOf returns where a file of the host appears below the target of a bind mount.
func targetOf(m mount.Mount, file string) (target string, isInside bool) {
	dir, dirErr := filepath.EvalSymlinks(m.Source)
	file, fileErr := filepath.EvalSymlinks(file)
	if dirErr != nil || fileErr != nil {
		return "", false
	}
	relative, err := filepath.Rel(dir, file)
	isBelow := err == nil && relative != "." && filepath.IsLocal(relative)
	isLeftOut := m.BindOptions != nil && m.BindOptions.NonRecursive && !sameDevice(dir, file)
	return filepath.Join(m.Target, relative), isBelow && !isLeftOut
}

func sameDevice(a, b string) bool {
	var infoA, infoB syscall.Stat_t
	return syscall.Stat(a, &infoA) == nil && syscall.Stat(b, &infoB) == nil && infoA.Dev == infoB.Dev
}
