package imagebuild

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api/imagespec"
)

func filesOf(t *testing.T, dir string) Dir {
	t.Helper()
	directory, err := Open(dir, "", "FROM scratch")
	if err != nil {
		t.Fatal(err)
	}
	listed, err := directory.Files()
	if err != nil {
		t.Fatal(err)
	}
	return listed
}

func digestOf(t *testing.T, options imagespec.BuildOptions, listed Dir) string {
	t.Helper()
	sum, err := Digest(options, []byte("FROM scratch"), listed)
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

func TestANodeGetsTheFilesOfTheDirectory(t *testing.T) {
	dir := tree(t, map[string]string{".dockerignore": "secret", "secret": "s", "a/" + strings.Repeat("long", 40): "text", "empty": ""})
	link := filepath.Join(t.TempDir(), "context")
	if err := errors.Join(os.Symlink("/etc/shadow", filepath.Join(dir, "link")), os.Symlink(dir, link)); err != nil {
		t.Fatal(err)
	}
	sent := filesOf(t, link)
	var wire, classic bytes.Buffer
	if err := WriteFiles(&wire, sent); err != nil {
		t.Fatal(err)
	}
	spool := t.TempDir()
	archive, err := Receive(spool, "shop", []byte("FROM scratch"), &wire)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	sameTime := func(a, b File) bool { return a.ModTime == b.ModTime }
	if digestOf(t, imagespec.BuildOptions{}, sent) != digestOf(t, imagespec.BuildOptions{}, archive.files) || !slices.EqualFunc(sent, archive.files, sameTime) {
		t.Errorf("sent %v, received %v", sent, archive.files)
	}
	if err := archive.pack(&classic); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"a/" + strings.Repeat("long", 40): "text", "empty": "", strangerName: "FROM scratch", ignoreName: strangerName + "\n" + ignoreName + "\n"}
	if diff := cmp.Diff(want, files(t, &classic)); diff != "" {
		t.Errorf("archive of the classic builder (-want +got):\n%s", diff)
	}
	if left, _ := os.ReadDir(spool); len(left) > 0 {
		t.Errorf("a crash would leave %v", left)
	}
}

func TestInvalidArchives(t *testing.T) {
	for name, headers := range map[string][]tar.Header{
		"outside":        {{Name: "../a"}},
		"absolute":       {{Name: "/a"}},
		"through a link": {{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/etc"}, {Name: "a/passwd"}},
		"a hard link":    {{Name: "a", Typeflag: tar.TypeLink, Linkname: "/etc/shadow"}},
		"a device":       {{Name: "a", Typeflag: tar.TypeBlock}},
	} {
		var wire bytes.Buffer
		out := tar.NewWriter(&wire)
		for _, header := range headers {
			if err := out.WriteHeader(&header); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Receive(t.TempDir(), "shop", nil, &wire); !errdefs.IsInvalidArgument(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhatChangesTheDigest(t *testing.T) {
	type options = imagespec.BuildOptions
	write := func(name string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte("2"), 0o600) }
	}
	nothing := func(string) error { return nil }
	for name, c := range map[string]struct {
		change  func(dir string) error
		options options
		differs bool
	}{
		"an ignored file": {change: write("notes")},
		"a time":          {change: func(dir string) error { return os.Chtimes(filepath.Join(dir, "main"), time.Time{}, time.Unix(1, 0)) }},
		"pull and tags":   {change: nothing, options: options{Pull: true, Tags: []string{"a"}, CurrentBases: []string{"b"}}},
		"content":         {change: write("main"), differs: true},
		"a new file":      {change: write("other"), differs: true},
		"a mode":          {change: func(dir string) error { return os.Chmod(filepath.Join(dir, "main"), 0o400) }, differs: true},
		"an argument":     {change: nothing, options: options{Args: map[string]*string{"A": new("1")}}, differs: true},
	} {
		dir := tree(t, map[string]string{".dockerignore": "notes", "main": "1"})
		before := digestOf(t, options{}, filesOf(t, dir))
		if err := c.change(dir); err != nil {
			t.Fatal(err)
		}
		if differs := digestOf(t, c.options, filesOf(t, dir)) != before; differs != c.differs {
			t.Errorf("%s changes the digest: %t", name, differs)
		}
	}
}

func TestALargeContextNamesItsLargestPart(t *testing.T) {
	err := CheckSize(Dir{{Name: "video", Size: 100 << 20}, {Name: "node_modules/a", Size: 90 << 20}, {Name: "node_modules/b/c", Size: 90 << 20}})
	if err == nil || !strings.Contains(err.Error(), "node_modules with 180MiB") || !strings.Contains(err.Error(), ".dockerignore") {
		t.Error(err)
	}
}

func TestBasesInTheOutput(t *testing.T) {
	var r baseReader
	r.read([]string{"[build 1/2] FROM docker.io/library/golang:1@sha256:aa", "[2/2] RUN echo FROM x"}, []string{
		"Step 1/5 : FROM scratch", "Step 2/5 : COPY a /", " ---> 111111111111",
		"Step 3/5 : from --platform=linux/amd64 python:${V}-slim AS run", " ---> 222222222222", "Step 4/5 : RUN true", " ---> 333333333333",
	})
	want := []base{{name: "docker.io/library/golang:1@sha256:aa"}, {name: "scratch"}, {name: "python:${V}-slim", id: "222222222222"}}
	if !slices.Equal(r.found, want) {
		t.Errorf("bases %v, want %v", r.found, want)
	}
	if got := expand("python:${V}-slim", []string{"python:3", "python:3-slim"}); got != "python:3-slim" {
		t.Errorf("the name with a variable is %q", got)
	}
}
