package durable

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// Whatever happens to one of the two files, the content is there, and the file is
// whole afterwards.
func TestKeptFileSurvivesDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	want := []byte("0123456789abcdef")
	damages := map[string]func(file string, data []byte) error{
		"removed": func(file string, _ []byte) error { return os.Remove(file) },
		"emptied": func(file string, _ []byte) error { return os.Truncate(file, 0) },
		"cut":     func(file string, data []byte) error { return os.Truncate(file, int64(len(data)-1)) },
		"changed": func(file string, data []byte) error {
			data[len(data)/2] ^= 1
			return os.WriteFile(file, data, 0o600)
		},
	}
	for what, damage := range damages {
		for _, file := range []string{path, path + copySuffix} {
			if err := Keep(path, want); err != nil {
				t.Fatal(err)
			}
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if err := damage(file, data); err != nil {
				t.Fatal(err)
			}
			got, err := Load(path)
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s %s: %q, %v", filepath.Base(file), what, got, err)
			}
			if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, want) {
				t.Errorf("%s %s: the file is %q, %v", filepath.Base(file), what, now, err)
			}
		}
	}
	if err := Discard(path); err != nil {
		t.Fatal(err)
	}
	if got, err := Load(path); !os.IsNotExist(err) {
		t.Errorf("after it was discarded: %q, %v", got, err)
	}
}
