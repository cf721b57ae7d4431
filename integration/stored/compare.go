package stored

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Missing describes each value of the JSON text want that the JSON form of got lacks or has changed, except in fields with an
// ignored name. got may have more fields, and may omit zero values.
func Missing(t testing.TB, got any, want []byte, ignored ...string) []string {
	t.Helper()
	text, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	return missing("", parse(t, text), parse(t, want), ignored)
}

func parse(t testing.TB, text []byte) (value any) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

func missing(path string, got, want any, ignored []string) (found []string) {
	switch want := want.(type) {
	case nil:
	case map[string]any:
		fields, _ := got.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if !slices.Contains(ignored, name) {
				found = append(found, missing(path+"."+name, fields[name], want[name], ignored)...)
			}
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(want) {
			return []string{fmt.Sprintf("%s is %v, want %v", path, got, want)}
		}
		for i := range want {
			found = append(found, missing(fmt.Sprintf("%s[%d]", path, i), items[i], want[i], ignored)...)
		}
	default:
		isOmitted := got == nil && slices.Contains([]any{"", false, json.Number("0"), "0001-01-01T00:00:00Z"}, want)
		if got != want && !isOmitted {
			return []string{fmt.Sprintf("%s is %v, want %v", path, got, want)}
		}
	}
	return found
}

// CheckData compares a directory with what the task saw in its volume: names, types, modes, contents and links.
func (f Fixture) CheckData(t testing.TB, dir string) {
	t.Helper()
	got := readTree(t, dir)
	want := readTree(t, f.Path("expected", "data"))
	if len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("%s has %.60q, want %.60q", dir, got, want)
	}
}

func readTree(t testing.TB, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var content []byte
		var target string
		switch {
		case info.Mode().IsRegular():
			content, err = os.ReadFile(filepath.Join(dir, name))
		case info.Mode()&fs.ModeSymlink != 0:
			target, err = os.Readlink(filepath.Join(dir, name))
		}
		tree[name] = fmt.Sprint(info.Mode(), " ", target, string(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}
