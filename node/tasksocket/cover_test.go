package tasksocket

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
)

func TestCovers(t *testing.T) {
	root := t.TempDir()
	run := filepath.Join(root, "run")
	if err := os.MkdirAll(filepath.Join(run, "shoal"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("run", filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	cfg := newServer(t).cfg
	cfg.Socket = filepath.Join(run, "shoal/s.sock")
	cfg.EngineSocket = filepath.Join(root, "link/e.sock")
	for _, socket := range []string{cfg.Socket, cfg.EngineSocket} {
		if err := os.WriteFile(socket, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := New(cfg)
	t.Cleanup(s.Close)
	for source, want := range map[string]string{
		"":           "bind /in/run/e.sock, bind /in/run/shoal/s.sock, tmpfs /in/run/shoal",
		"run":        "bind /in/e.sock, bind /in/shoal/s.sock, tmpfs /in/shoal",
		"link":       "bind /in/e.sock, bind /in/shoal/s.sock, tmpfs /in/shoal",
		"run/shoal":  "bind /in/s.sock, tmpfs /in/s.sock.tasks",
		"run/e.sock": "",
		"missing":    "",
	} {
		covers, err := s.Covers(mount.Mount{Type: mount.TypeBind, Source: filepath.Join(root, source), Target: "/in", ReadOnly: true})
		var got []string
		for _, c := range covers {
			got = append(got, string(c.Type)+" "+c.Target)
		}
		isWritable := func(c mount.Mount) bool {
			return c.Type == mount.TypeBind && (!c.ReadOnly || filepath.Base(c.Source) != readOnlySocket)
		}
		if err != nil || strings.Join(got, ", ") != want || slices.ContainsFunc(covers, isWritable) {
			t.Errorf("%q: got %+v, %v; want %s", source, covers, err, want)
		}
	}
}
