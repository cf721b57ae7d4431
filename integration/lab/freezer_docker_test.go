//go:build docker

package lab

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// freeze starts a process in h for each freezer of this machine, cgroup v1 and v2, and freezes it.
// It returns the control files and what they contain when thawed.
func freeze(t *testing.T, h *Host) map[string]string {
	t.Helper()
	files := map[string]string{}
	for i, f := range []struct{ root, marker, file, frozen, thawed string }{
		{"freezer", "tasks", "freezer.state", "FROZEN", "THAWED"},
		{"unified", "cgroup.controllers", "cgroup.freeze", "1", "0"},
		{"", "cgroup.controllers", "cgroup.freeze", "1", "0"},
	} {
		if _, err := os.Stat(filepath.Join(cgroupRoot, f.root, f.marker)); err != nil {
			continue
		}
		p, err := h.Start(t.Context(), "frozen"+strconv.Itoa(i), "sleep", "infinity")
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(cgroupRoot, f.root, labName(h.lab.num), h.Name, "frozen")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		putFile(t, filepath.Join(dir, "cgroup.procs"), strconv.Itoa(p.PID()))
		putFile(t, filepath.Join(dir, f.file), f.frozen)
		files[filepath.Join(dir, f.file)] = f.thawed
	}
	if len(files) == 0 {
		t.Fatal("this machine has no cgroup freezer")
	}
	return files
}

func TestPowerCutWithAPausedContainer(t *testing.T) {
	l := ForTest(t, Config{Hosts: 1})
	h := l.Host(1)
	if err := l.LoadImage(t.Context(), WebImage("web:1", webProgram(t))); err != nil {
		t.Fatal(err)
	}
	id := docker(t, h, "run", "-d", "web:1", "sleep", "1000000")
	docker(t, h, "pause", id)
	files := freeze(t, h)
	if err := h.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	for file, want := range files {
		if got := strings.TrimSpace(tail(file, 100)); got != want {
			t.Errorf("%s is %q after the power cut, want %q", file, got, want)
		}
	}
	docker(t, h, "start", id)
	docker(t, h, "pause", id) // for Close, which ForTest checks
}
