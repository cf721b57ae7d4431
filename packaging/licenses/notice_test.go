package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestNoticesOfTheProgram(t *testing.T) {
	for _, path := range []string{"../../go.sum", "../../dashboard/pages/static/vendor"} {
		if _, err := os.Stat(path); err != nil { // a new library invalidates the cached result
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := run(&out, []string{"linux-amd64", "shoal"}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"\ngithub.com/hashicorp/raft@v", "LICENSE (MPL-2.0)", "\nThe Go standard library\n", "\nxterm\n", "--- NOTICE\n",
		"--- internal/snapref/LICENSE (BSD-3-Clause)", "--- THIRD-PARTY\n", "--- COPYRIGHT\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the notices lack %q", want)
		}
	}
	if strings.Contains(out.String(), "pgregory.net/rapid") {
		t.Error("a module that only tests use is listed")
	}
}

func TestUnacceptableModulesAreRefused(t *testing.T) {
	apache, err := os.ReadFile("../../LICENSE")
	if err != nil {
		t.Fatal(err)
	}
	unknown := []byte("Use it only on weekdays.")
	for want, files := range map[string]fstest.MapFS{
		"it has no license file":           {"p/LICENSE": {Data: apache}},
		"COPYING is an unknown license":    {"COPYING": {Data: unknown}},
		"p/LICENSE is an unknown license":  {"LICENSE": {Data: apache}, "p/LICENSE": {Data: unknown}},
		"LICENSE has the license AGPL-3.0": {"LICENSE": {Data: []byte(string(apache) + "\nhttps://www.gnu.org/licenses/agpl.txt")}},
	} {
		root := t.TempDir()
		files["p/license.go"] = &fstest.MapFile{}
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		all, err := findComponents([]goPackage{{Dir: filepath.Join(root, "p"), Module: &goModule{Path: "m", Version: "v1", Dir: root}}})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := writeNotices(&out, all); err == nil || !strings.Contains(err.Error(), "m@v1: "+want) || out.Len() > 0 {
			t.Errorf("got %v and %d bytes, want %q", err, out.Len(), want)
		}
	}
}
