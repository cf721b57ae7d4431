package compose

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// golden compares with a file, which UPDATE_GOLDEN=1 writes anew.
func golden(t *testing.T, file string, got []byte) {
	t.Helper()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v; UPDATE_GOLDEN=1 writes it", err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got), UPDATE_GOLDEN=1 writes it anew:\n%s", file, diff)
	}
}

// Each testdata/spec/NAME.yaml becomes NAME.json. Read the difference.
func TestSpecs(t *testing.T) {
	files, err := filepath.Glob("testdata/spec/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	here, err := filepath.Abs("testdata/spec")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			p, err := Load(t.Context(), Options{
				Files: []string{file}, Stack: "shop", Env: []string{"TOKEN=from a variable", "TAG=1"},
			})
			if err != nil {
				t.Fatal(err)
			}
			got, err := json.MarshalIndent(p, "", " ") //nolint:musttag // for people to read
			if err != nil {
				t.Fatal(err)
			}
			text := strings.ReplaceAll(string(got), here, "/here") + "\n"
			golden(t, strings.TrimSuffix(file, ".yaml")+".json", []byte(text))
		})
	}
}
