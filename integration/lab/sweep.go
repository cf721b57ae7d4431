package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const cgroupRoot = "/sys/fs/cgroup"

// Sweep removes what labs whose processes are gone have left in the file
// system, and returns the names of what it removed. A lab that lives has its
// link, and is left alone.
func Sweep() ([]string, error) {
	lock, err := lockNumbers()
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	return sweepLocked()
}

// lockNumbers keeps all processes from taking a lab number until the file is closed, so
// that a sweep cannot remove the files of a lab that has just taken a dead one's number.
func lockNumbers() (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(filepath.Dir(defaultDir(0)), "shoal-lab.lock"), os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// takeNumber removes what dead labs have left, and starts the switch under a free number.
func (l *Lab) takeNumber(ctx context.Context) error {
	lock, err := lockNumbers()
	if err != nil {
		return err
	}
	defer lock.Close()
	if _, err := sweepLocked(); err != nil {
		return err
	}
	return l.startSwitch(ctx)
}

func sweepLocked() ([]string, error) {
	dirs, err := filepath.Glob(defaultDir(0)[:len(defaultDir(0))-1] + "*")
	if err != nil {
		return nil, err
	}
	cgroups, err := cgroupDirs("shoal-lab-*")
	if err != nil {
		return nil, err
	}
	inUse := func(path string) bool {
		num, err := strconv.Atoi(strings.TrimPrefix(filepath.Base(path), "shoal-lab-"))
		return err != nil || linkExists(num)
	}
	dirs, cgroups = slices.DeleteFunc(dirs, inUse), slices.DeleteFunc(cgroups, inUse)
	var errs []error
	for _, path := range cgroups { // first: a frozen process keeps its cgroups busy in every hierarchy
		errs = append(errs, killFrozen(path))
	}
	removed := slices.Concat(dirs, cgroups)
	for _, path := range removed {
		if strings.HasPrefix(path, cgroupRoot) {
			err = removeCgroup(path)
		} else {
			err = os.RemoveAll(path)
		}
		errs = append(errs, err)
	}
	return removed, errors.Join(errs...)
}

// cgroupDirs finds a cgroup in every hierarchy: below the root in version 2,
// below each controller in version 1.
func cgroupDirs(name string) ([]string, error) {
	v2, err := filepath.Glob(filepath.Join(cgroupRoot, name))
	if err != nil {
		return nil, err
	}
	v1, err := filepath.Glob(filepath.Join(cgroupRoot, "*", name))
	return append(v2, v1...), err
}

func removeCgroups(num int) error {
	dirs, err := cgroupDirs(labName(num))
	errs := []error{err}
	for _, dir := range dirs {
		errs = append(errs, removeCgroup(dir))
	}
	return errors.Join(errs...)
}

// removeCgroup removes a cgroup and those below it, deepest first. A cgroup
// stays busy for a moment after its last process has ended.
func removeCgroup(dir string) error {
	var all []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			all = append(all, path)
		}
		return nil // a cgroup that is gone is what we want
	})
	slices.Reverse(all)
	errs := []error{err}
	for _, path := range all {
		errs = append(errs, retryBusy(func() error { return unix.Rmdir(path) }))
	}
	return errors.Join(errs...)
}

func retryBusy(remove func() error) error {
	tick := time.NewTicker(minPause)
	defer tick.Stop()
	for range 6000 { // 2 minutes
		err := remove()
		if err == nil || errors.Is(err, unix.ENOENT) {
			return nil
		}
		if !errors.Is(err, unix.EBUSY) {
			return err
		}
		<-tick.C
	}
	return remove()
}

// Leaks lists what Close left of the lab: processes, links, cgroups, mounts and
// files. An empty list is what a test wants to see. Close does the checks, because
// another lab can take the number, and with it all names, as soon as it is free.
func (l *Lab) Leaks() []string { return l.left }

func leakedCgroups(num int) []string {
	var leaks []string
	dirs, _ := cgroupDirs(labName(num))
	for _, dir := range dirs {
		leaks = append(leaks, "cgroup "+dir)
	}
	return leaks
}

// leakedFiles lists dir, if it exists, and the mounts below it.
func leakedFiles(dir string) []string {
	var leaks []string
	if _, err := os.Stat(dir); err == nil {
		leaks = append(leaks, "directory "+dir)
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, dir+"/") {
			leaks = append(leaks, "mount "+strings.TrimSpace(line))
		}
	}
	return leaks
}

// leakedProcesses are those in a namespace that the lab holds.
func (l *Lab) leakedProcesses() []string {
	ours := map[string]bool{}
	for _, t := range l.trees() {
		if len(t.held) > 0 {
			ours[t.PidNS], ours[t.NetNS] = true, true
		}
	}
	delete(ours, "")
	procs, _ := filepath.Glob("/proc/[0-9]*")
	var leaks []string
	for _, dir := range procs {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		netNS := namespace(pid, "net") // "" for a zombie, which only waits for its parent
		if netNS != "" && (ours[netNS] || ours[namespace(pid, "pid")]) {
			cmdline, _ := os.ReadFile(dir + "/cmdline")
			leaks = append(leaks, fmt.Sprintf("process %d %q", pid, strings.ReplaceAll(string(cmdline), "\x00", " ")))
		}
	}
	return leaks
}

func (l *Lab) trees() []*tree {
	trees := []*tree{}
	if l.sw != nil {
		trees = append(trees, l.sw)
	}
	for _, h := range l.hosts {
		if h.tree != nil {
			trees = append(trees, h.tree)
		}
	}
	return trees
}
