package lab

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Freeze suspends the host's containers, daemon and engine, while its kernel still accepts connections.
func (h *Host) Freeze() error {
	return errors.Join(h.Daemon().Pause(), h.Engine().Pause(), h.setFreezer("FROZEN", "1"))
}

// Thaw continues what Freeze has suspended, the containers first.
func (h *Host) Thaw() error {
	return errors.Join(h.setFreezer("THAWED", "0"), h.Engine().Resume(), h.Daemon().Resume())
}

// setFreezer takes the values for cgroup v1 and v2.
func (h *Host) setFreezer(v1, v2 string) error {
	name := filepath.Join(labName(h.lab.num), h.Name)
	err := os.WriteFile(filepath.Join(cgroupRoot, "freezer", name, "freezer.state"), []byte(v1), 0o644)
	if errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(filepath.Join(cgroupRoot, name, "cgroup.freeze"), []byte(v2), 0o644)
	}
	return err
}

// kill ends every process of the host, including those of paused containers.
func (h *Host) kill() error {
	ended := make(chan error, 1)
	go func() { ended <- h.tree.kill() }()
	tick := time.NewTicker(minPause)
	defer tick.Stop()
	for {
		select {
		case err := <-ended:
			return errors.Join(err, h.killFrozen())
		case <-tick.C:
			_ = h.killFrozen() // the last attempt reports a failure that persists
		}
	}
}

func (h *Host) killFrozen() error {
	if !h.lab.holdsNumber() {
		return nil // the cgroup may belong to another lab
	}
	dirs, err := cgroupDirs(filepath.Join(labName(h.lab.num), h.Name))
	errs := []error{err}
	for _, dir := range dirs {
		errs = append(errs, killFrozen(dir))
	}
	return errors.Join(errs...)
}

// killFrozen kills the processes of the frozen cgroups in root, and thaws those cgroups.
// In cgroup v1 a frozen process dies only once it is thawed. In both versions, a container
// cannot start again in a cgroup that is still frozen.
func killFrozen(root string) error {
	thawed := map[string]string{"freezer.state": "THAWED", "cgroup.freeze": "0"}
	return filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
		want, ok := thawed[filepath.Base(path)]
		if !ok {
			return nil
		}
		state, _ := os.ReadFile(path) // empty if the cgroup is gone
		if len(state) == 0 || strings.TrimSpace(string(state)) == want {
			return nil
		}
		procs, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "cgroup.procs"))
		for field := range strings.FieldsSeq(string(procs)) {
			if pid, _ := strconv.Atoi(field); pid > 0 {
				_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
			}
		}
		return os.WriteFile(path, []byte(want), 0o644)
	})
}
