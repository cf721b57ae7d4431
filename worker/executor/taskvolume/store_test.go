package taskvolume

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"golang.org/x/sys/unix"

	"shoal/api/runspec"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
	"shoal/worker/file"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixture is the task t1 with one volume of each kind.
type fixture struct {
	*Store
	t    *testing.T
	data string // the directory of the engine volume db
	spec Spec
}

func newFixture(t *testing.T, group *runspec.FSGroup) *fixture {
	t.Helper()
	tiertest.NeedsRoot(t, "mount")
	base := t.TempDir()
	f := &fixture{t: t, data: filepath.Join(base, "data")}
	ok(t, os.Mkdir(f.data, 0o750))
	f.Store = New(Config{RunDir: base + "/run", ScratchDir: base + "/scratch", Inspect: func(_ context.Context, name string) (engine.Volume, error) {
		return map[string]engine.Volume{"db": {Driver: "local", Mountpoint: f.data}, "remote": {Driver: "plugin"}}[name], nil
	}})
	t.Cleanup(func() { ok(t, f.Close()) })
	f.spec = Spec{FSGroup: group, Mounts: []mount.Mount{
		{Type: mount.TypeVolume, Source: "db", Target: "/.shoal/db"}, {Type: mount.TypeVolume, Source: "remote", Target: "/.shoal/remote"},
	}}
	f.spec.Volumes = []Volume{
		{Name: "db", Mount: &f.spec.Mounts[0]},
		{Name: "remote", Mount: &f.spec.Mounts[1]},
		{Name: "disk", Scratch: &runspec.Scratch{}},
		{Name: "memory", Scratch: &runspec.Scratch{Memory: true, Size: 4096}},
		{Name: "files", Files: map[string]file.File{"tls/key": {Data: []byte("secret"), Mode: 0o400}}},
	}
	ok(t, f.Create(t.Context(), "t1", f.spec))
	return f
}

// start returns the sources of a container's mounts by target.
func (f *fixture) start(mounts ...runspec.VolumeMount) (map[string]string, error) {
	host := &container.HostConfig{}
	if err := f.Mount(f.t.Context(), Container{TaskID: "t1", Mounts: mounts}, host); err != nil {
		return nil, err
	}
	sources := map[string]string{}
	for _, m := range host.Mounts {
		sources[m.Target] = m.Source
	}
	return sources, f.Bind(f.t.Context(), "t1", "")
}

func wantModes(t *testing.T, want map[string]string) {
	t.Helper()
	for path, mode := range want {
		var s unix.Stat_t
		ok(t, unix.Lstat(path, &s))
		if got := fmt.Sprintf("%o %d", s.Mode, s.Gid); got != mode {
			t.Errorf("%s has mode and group %s, want %s", path, got, mode)
		}
	}
}

func TestVolumesLastAsLongAsTheirTask(t *testing.T) {
	f := newFixture(t, nil)
	at, err := f.start(
		runspec.VolumeMount{Volume: "db", Target: "/db", Subpath: "a/b"}, runspec.VolumeMount{Volume: "disk", Target: "/etc/app/tmp"},
		runspec.VolumeMount{Volume: "memory", Target: "/memory"}, runspec.VolumeMount{Volume: "files", Target: "/etc/app"},
		runspec.VolumeMount{Volume: "files", Target: "/etc/app/sub/key", Subpath: "tls/key"})
	ok(t, err)
	wantModes(t, map[string]string{
		f.data + "/a": "40750 0", at["/db"]: "40750 0", at["/etc/app/tmp"]: "40777 0", at["/memory"]: "40777 0",
		at["/etc/app/sub/key"]: "100400 0", at["/etc/app"] + "/tmp": "40755 0",
	})
	if info, err := os.Stat(at["/etc/app"] + "/sub/key"); err != nil || info.IsDir() {
		t.Errorf("no mount point for the file: %v", err)
	}
	if os.WriteFile(at["/memory"]+"/x", make([]byte, 1<<20), 0o600) == nil {
		t.Error("the size is not enforced")
	}
	ok(t, os.WriteFile(at["/db"]+"/row", nil, 0o600))
	ok(t, os.WriteFile(at["/etc/app/tmp"]+"/x", nil, 0o600))

	restarted := New(f.cfg)
	ok(t, restarted.Create(t.Context(), "t1", f.spec))
	wantModes(t, map[string]string{at["/etc/app/tmp"] + "/x": "100600 0"})
	ok(t, restarted.Remove("t1"))
	wantModes(t, map[string]string{f.data + "/a/b/row": "100600 0"})
	if left, err := f.Tasks(); len(left) > 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
	f.spec.Initialized = true
	if err := f.Create(t.Context(), "t1", f.spec); !errdefs.IsNotFound(err) {
		t.Errorf("volumes that init containers had filled were created again: %v", err)
	}
}

func TestSubpathsStayInTheirVolume(t *testing.T) {
	f := newFixture(t, nil)
	outside := t.TempDir()
	ok(t, os.Mkdir(f.data+"/real", 0o711))
	for name, target := range map[string]string{"absolute": outside, "up": "..", "dangling": outside + "/new", "inner": "real"} {
		ok(t, os.Symlink(target, filepath.Join(f.data, name)))
	}
	for _, subpath := range []string{"absolute", "absolute/new", "up", "up/run", "dangling", "../run"} {
		if _, err := f.start(runspec.VolumeMount{Volume: "db", Target: "/db", Subpath: subpath}); err == nil {
			t.Errorf("subpath %s was mounted", subpath)
		}
	}
	if entries, _ := os.ReadDir(outside); len(entries) > 0 {
		t.Errorf("created outside the volume: %v", entries)
	}
	at, err := f.start(runspec.VolumeMount{Volume: "db", Target: "/db", Subpath: "inner"})
	ok(t, err)
	ok(t, os.Rename(f.data+"/real", f.data+"/moved"))
	ok(t, os.Symlink(outside, f.data+"/real"))
	wantModes(t, map[string]string{at["/db"]: "40711 0"})
	if _, err := f.start(runspec.VolumeMount{Volume: "remote", Target: "/r", Subpath: "a"}); err == nil || !strings.Contains(err.Error(), "1.45") {
		t.Errorf("subpath of a plugin's volume on an old engine: %v", err)
	}
}

func TestEngineSeesVolumesInUse(t *testing.T) {
	f := newFixture(t, nil)
	host := &container.HostConfig{Mounts: f.spec.Mounts}
	mounts := []runspec.VolumeMount{{Volume: "db", Target: "/a", Subpath: "a"}, {Volume: "db", Target: "/b", Subpath: "b", ReadOnly: true}}
	ok(t, f.Mount(t.Context(), Container{TaskID: "t1", Mounts: mounts}, host))
	var got []string
	for _, m := range host.Mounts {
		if m.Type == mount.TypeVolume && m.VolumeOptions.NoCopy && filepath.Dir(m.Target) == anchorDir {
			got = append(got, fmt.Sprint(m.Source, " ", m.ReadOnly))
		}
	}
	if !slices.Equal(got, []string{"db false", "remote true"}) || !slices.Contains(host.MaskedPaths, anchorDir) || !slices.Contains(host.MaskedPaths, "/proc/kcore") {
		t.Errorf("anchors %v, masked %v", got, host.MaskedPaths)
	}
}

func TestFSGroup(t *testing.T) {
	f := newFixture(t, &runspec.FSGroup{GID: 2000, OnRootMismatch: true})
	outside := t.TempDir()
	ok(t, os.Chmod(outside, 0o700))
	ok(t, os.Symlink(outside, f.data+"/link"))
	ok(t, os.Mkdir(f.data+"/dir", 0o700))
	ok(t, os.WriteFile(f.data+"/dir/file", nil, 0o400))
	ok(t, f.SetGroup(t.Context(), "t1"))
	at, err := f.start(runspec.VolumeMount{Volume: "db", Target: "/new", Subpath: "new"},
		runspec.VolumeMount{Volume: "disk", Target: "/disk"}, runspec.VolumeMount{Volume: "files", Target: "/files"})
	ok(t, err)
	wantModes(t, map[string]string{
		f.data: "42770 2000", f.data + "/dir": "42770 2000", f.data + "/dir/file": "100660 2000", outside: "40700 0",
		at["/new"]: "42770 2000", at["/disk"]: "42777 2000", at["/files"] + "/tls/key": "100440 2000",
	})
	ok(t, os.Chmod(f.data+"/dir", 0o700))
	ok(t, f.Create(t.Context(), "t2", f.spec))
	ok(t, f.SetGroup(t.Context(), "t2")) // the root matches
	ok(t, os.Chmod(f.data, 0o700))
	ok(t, f.SetGroup(t.Context(), "t1")) // as for the container after an init container
	wantModes(t, map[string]string{f.data: "40700 2000", f.data + "/dir": "40700 2000"})
}
