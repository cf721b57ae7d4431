package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/worker/engine"
)

func TestChangedAnonymousVolume(t *testing.T) {
	const written, shipped = 0, 100 * time.Hour
	soon := time.Now().Add(time.Minute)
	for name, c := range map[string]struct {
		ages      []time.Duration
		startedAt time.Time
		want      bool
	}{
		"empty":                  {startedAt: soon},
		"only the image's files": {ages: []time.Duration{shipped}, startedAt: soon},
		"written":                {ages: []time.Duration{shipped, written}, startedAt: soon, want: true},
		"unpacked by the task":   {ages: []time.Duration{shipped}, startedAt: time.Now().Add(-time.Minute), want: true},
		"never started":          {ages: []time.Duration{written}},
	} {
		container := &engine.Storage{CreatedAt: time.Now().Add(-10 * time.Hour), StartedAt: c.startedAt}
		container.Volumes = map[string]engine.Volume{"/data": {Mountpoint: treeOf(t, c.ages...)}}
		if got := hasChanged(t.Context(), container, "/data"); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestPrivateMounts(t *testing.T) {
	const postgres, web = 5432, 80
	for name, c := range map[string]struct {
		port           uint32
		volume, mounts string
		want           string
	}{
		"no VOLUME":                      {port: web, mounts: "/uploads"},
		"at a VOLUME":                    {port: web, volume: "/html", mounts: "/html /uploads", want: "/html"},
		"above a VOLUME":                 {port: web, volume: "/app/data/", mounts: "/app", want: "/app"},
		"inside a VOLUME":                {port: web, volume: "/html", mounts: "/html/uploads"},
		"a VOLUME for logs":              {port: web, volume: "/var/log/app", mounts: "/var/log/app"},
		"a database and its dumps":       {port: postgres, volume: "/pg/data", mounts: "/pg/data /dumps", want: "/pg/data"},
		"a database inside its VOLUME":   {port: postgres, volume: "/pg", mounts: "/pg/data /dumps", want: "/pg/data"},
		"a database outside its VOLUME":  {port: postgres, volume: "/pg/data", mounts: "/elsewhere", want: "/elsewhere"},
		"the logs of a pooler":           {port: postgres, mounts: "/var/log/pooler"},
		"a database that has no VOLUMEs": {port: postgres, mounts: "/a /b", want: "/a /b"},
	} {
		container := &engine.Storage{Ports: []uint32{c.port}, ImageVolumes: strings.Fields(c.volume), Writable: map[string]string{}}
		for target := range strings.FieldsSeq(c.mounts) {
			container.Writable[target] = "named"
		}
		var got []string
		for target := range strings.FieldsSeq(c.mounts) {
			if isPrivate(container, target) {
				got = append(got, target)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// filesOf returns a directory with files that are written as NAME=CONTENT, and that all have one old modification time.
func filesOf(t *testing.T, files ...string) (dir string, versions map[string]fileVersion) {
	t.Helper()
	dir = t.TempDir()
	built := time.Unix(1e9, 0)
	for _, file := range files {
		name, content, _ := strings.Cut(file, "=")
		name = filepath.Join(dir, name)
		for _, err := range []error{os.MkdirAll(filepath.Dir(name), 0o750), os.WriteFile(name, []byte(content), 0o600), os.Chtimes(name, built, built)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	versions, err := listFiles(dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir, versions
}

func TestNewImageReplacesOnlyItsOwnFiles(t *testing.T) {
	_, old := filesOf(t, "code=1", "dropped=1", "edited=1", "deleted=1", "edited-and-dropped=1")
	fresh, next := filesOf(t, "code=22", "edited=22", "deleted=22", "lib/a/new=22", "lib/b=22", "taken=22", "link/escape=22")
	data, _ := filesOf(t, "code=1", "dropped=1", "edited=mine", "edited-and-dropped=mine", "taken=mine", "upload=mine")
	outside := t.TempDir()
	if err := os.Symlink(outside, filepath.Join(data, "link")); err != nil {
		t.Fatal(err)
	}
	if err := mergeFiles(data, fresh, old, next); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"code": "22", "lib/a/new": "22", "lib/b": "22", "dropped": "", "deleted": "", "link/escape": "",
		"edited": "mine", "edited-and-dropped": "mine", "taken": "mine", "upload": "mine",
	} {
		if got, _ := os.ReadFile(filepath.Join(data, name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}
