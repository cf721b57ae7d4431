package helperproc

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestRemovalIsNoticed(t *testing.T) {
	check := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		prepare, remove string // a path below the root; prepare is moved to "moved"
		isPolled        bool
	}{
		"file":            {remove: "run/socket"},
		"directory":       {remove: "lib/state"},
		"moved directory": {prepare: "lib/state", remove: "moved"},
		"moved parent":    {prepare: "lib", remove: "moved"},
		"without a watch": {remove: "run/socket", isPolled: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			at := func(path string) string { return filepath.Join(root, path) }
			check(t, errors.Join(os.MkdirAll(at("lib/state"), 0o700), os.MkdirAll(at("run/other"), 0o700)))
			check(t, errors.Join(os.WriteFile(at("run/socket"), nil, 0o600), os.Symlink("lib/state", at("link"))))
			w, err := NewRemovalWatch(at("run/socket"), at("link"))
			check(t, err)
			defer w.events.Close()
			if c.isPolled {
				w.events = nil
			}
			done := make(chan error, 1)
			go func() { done <- w.Wait() }()
			check(t, os.Remove(at("run/other")))
			if c.prepare != "" {
				check(t, os.Rename(at(c.prepare), at("moved")))
			}
			select {
			case err := <-done:
				t.Fatalf("returned %v before the removal", err)
			case <-time.After(100 * time.Millisecond):
			}
			check(t, os.RemoveAll(at(c.remove)))
			select {
			case err := <-done:
				check(t, err)
			case <-time.After(20 * time.Second):
				t.Fatal("the removal was not noticed")
			}
		})
	}
}
