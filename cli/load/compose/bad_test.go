package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// patience is far more than any file may take, on a machine that has much to do.
const patience = 2 * time.Minute

// badFile is a part of testdata/bad.txt: "=== title", a compose file, further
// files after "--- name", and the message after ">>>".
type badFile struct {
	title string
	files map[string]string
	want  string
}

func badFiles(t testing.TB) (all []badFile) {
	raw, err := os.ReadFile("testdata/bad.txt")
	if err != nil {
		t.Fatal(err)
	}
	var b *badFile
	name := ""
	for line := range strings.Lines(string(raw)) {
		title, isTitle := strings.CutPrefix(line, "=== ")
		file, isFile := strings.CutPrefix(line, "--- ")
		want, isWant := strings.CutPrefix(line, ">>> ")
		switch {
		case isTitle:
			all = append(all, badFile{title: strings.TrimSpace(title), files: map[string]string{}})
			b, name = &all[len(all)-1], "compose.yaml"
			b.files[name] = ""
		case isFile:
			name = strings.TrimSpace(file)
			b.files[name] = ""
		case isWant:
			b.want += want
		default:
			b.files[name] += line
		}
	}
	return all
}

func (b badFile) String() string {
	var s strings.Builder
	s.WriteString("=== " + b.title + "\n" + b.files["compose.yaml"])
	for _, name := range sortedKeys(b.files) {
		if name != "compose.yaml" {
			s.WriteString("--- " + name + "\n" + b.files[name])
		}
	}
	for line := range strings.Lines(b.want) {
		s.WriteString(">>> " + line)
	}
	return s.String()
}

func (b badFile) load(t testing.TB) error {
	dir := t.TempDir()
	for name, text := range b.files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	start := time.Now()
	_, err := Load(t.Context(), Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Stack: "shop"})
	if took := time.Since(start); took > patience {
		t.Errorf("took %v", took)
	}
	if err == nil {
		return nil
	}
	return text(strings.ReplaceAll(err.Error(), dir+"/", ""))
}

type text string

func (t text) Error() string { return string(t) }

// UPDATE_GOLDEN=1 writes the messages anew: read them as a user would.
func TestBadFiles(t *testing.T) {
	all := badFiles(t)
	if len(all) < 150 {
		t.Errorf("only %d files", len(all))
	}
	var out strings.Builder
	for _, b := range all {
		t.Run(b.title, func(t *testing.T) {
			err := b.load(t)
			if err == nil {
				t.Fatal("it loads")
			}
			b.want = err.Error() + "\n"
		})
		out.WriteString(b.String())
	}
	golden(t, "testdata/bad.txt", []byte(out.String()))
}
