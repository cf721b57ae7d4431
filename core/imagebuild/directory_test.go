package imagebuild

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// section is the part of a build section that chooses its Dockerfile.
type section struct{ Dockerfile, Inline string }

// tree writes files, by name, below a new directory.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// files reads an archive: the text of its files by name.
func files(t *testing.T, archive io.Reader) map[string]string {
	t.Helper()
	found := map[string]string{}
	for in := tar.NewReader(archive); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return found
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		if header.Uid != 0 || header.Uname != "" {
			t.Errorf("%s belongs to %d %s, want root", header.Name, header.Uid, header.Uname)
		}
		if header.Typeflag == tar.TypeReg {
			found[header.Name] = string(text)
		}
	}
}

func TestWhatIsSentOfAContext(t *testing.T) {
	all := map[string]string{"Dockerfile": "FROM scratch", "main.go": "m", "node_modules/a/b": "x", "docs/a.md": "a", "docs/keep.md": "k", "deploy/Prod": "FROM prod"}
	with := func(more map[string]string) map[string]string {
		merged := maps.Clone(all)
		maps.Copy(merged, more)
		return merged
	}
	for _, c := range []struct {
		name       string
		files      map[string]string
		image      section
		dockerfile string
		want       []string
	}{
		{"everything", all, section{}, "Dockerfile", []string{"Dockerfile", "deploy/Prod", "docs/a.md", "docs/keep.md", "main.go", "node_modules/a/b"}},
		{
			"a recovery file",
			map[string]string{"Dockerfile": "FROM scratch", "shoal-recovery.yaml": "r", "ops/shoal-recovery.yaml": "r"},
			section{},
			"Dockerfile",
			[]string{"Dockerfile"},
		},
		{
			"ignored, but for an exception", with(map[string]string{".dockerignore": "# tools\nnode_modules\ndocs/*\n!docs/keep.md\n"}),
			section{},
			"Dockerfile",
			[]string{".dockerignore", "Dockerfile", "deploy/Prod", "docs/keep.md", "main.go"},
		},
		{
			"the Dockerfile is needed even if it is ignored", with(map[string]string{".dockerignore": "*\n!main.go\n"}),
			section{Dockerfile: "deploy/Prod"},
			"deploy/Prod",
			[]string{".dockerignore", "deploy/Prod", "main.go"},
		},
		{
			"a Dockerfile's own list comes first", with(map[string]string{".dockerignore": "main.go", "deploy/Prod.dockerignore": "d*\nnode_modules"}),
			section{Dockerfile: "deploy/Prod"},
			"deploy/Prod",
			[]string{".dockerignore", "Dockerfile", "deploy/Prod", "main.go"},
		},
		{
			"inline",
			map[string]string{"a": "a"},
			section{Inline: "FROM scratch\nCOPY . /"},
			strangerName,
			[]string{".dockerignore", strangerName, "a"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := Open(tree(t, c.files), c.image.Dockerfile, c.image.Inline)
			if err != nil {
				t.Fatal(err)
			}
			var archive bytes.Buffer
			if err := s.pack(&archive); err != nil {
				t.Fatal(err)
			}
			if got := slices.Sorted(maps.Keys(files(t, &archive))); s.dockerfile != c.dockerfile || !slices.Equal(got, c.want) {
				t.Errorf("dockerfile %s, files %q; want %s, %q", s.dockerfile, got, c.dockerfile, c.want)
			}
		})
	}
}

func TestDockerfileOutsideOfTheContext(t *testing.T) {
	dir := tree(t, map[string]string{"app/main.go": "m", "app/.dockerignore": "x", "Dockerfile": "FROM outside"})
	s, err := Open(filepath.Join(dir, "app"), "../Dockerfile", "")
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := s.pack(&archive); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"main.go": "m", strangerName: "FROM outside", ignoreName: "x\n" + strangerName + "\n"}
	if diff := cmp.Diff(want, files(t, &archive)); diff != "" {
		t.Errorf("archive (-want +got):\n%s", diff)
	}
}
