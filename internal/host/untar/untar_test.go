package untar

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// archive takes entries of the forms DIR/, LINK->TARGET and FILE=CONTENT.
func archive(t *testing.T, entries ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, entry := range entries {
		name, content, _ := strings.Cut(entry, "=")
		header := &tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}
		if link, target, isLink := strings.Cut(entry, "->"); isLink {
			header = &tar.Header{Typeflag: tar.TypeSymlink, Name: link, Linkname: target}
		}
		err := w.WriteHeader(header)
		if err == nil {
			_, err = w.Write([]byte(content))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// content describes a directory in the terms of archive.
func content(t *testing.T, dir string) string {
	t.Helper()
	var entries []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if target, err := os.Readlink(filepath.Join(dir, name)); err == nil {
			name += "->" + target
		} else if entry.IsDir() {
			name += "/"
		} else if data, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			name += "=" + string(data)
		}
		entries = append(entries, name)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(entries, " ")
}

func TestExtract(t *testing.T) {
	for name, c := range map[string]struct{ before, entries, want, err string }{
		"merges":                   {before: "d/ d/a=old d/b=keep", entries: "d/ d/a=new d/e/ d/l->a", want: "d/ d/a=new d/b=keep d/e/ d/l->a"},
		"removes a leftover":       {before: ".temp=half", entries: "a=new", want: "a=new"},
		"replaces a link":          {before: "a->../secret", entries: "a=new", want: "a=new"},
		"follows a link inside":    {before: "d->e e/", entries: "d/ d/a=new", want: "d->e e/ e/a=new"},
		"link to the outside":      {before: "d->..", entries: "d/ d/secret=new", want: "d->..", err: "escapes"},
		"its own link":             {entries: "d->.. d/secret=new", want: "d->..", err: "escapes"},
		"name outside":             {entries: "../secret=new", err: "escapes"},
		"directory in place":       {before: "a/ a/b=keep", entries: "a=new", want: "a/ a/b=keep", err: "a directory has this name"},
		"file in place":            {before: "a=keep", entries: "a/", want: "a=keep", err: "a file has this name"},
		"link in a missing parent": {entries: "d/l->a", err: "no such file"},
	} {
		t.Run(name, func(t *testing.T) {
			outside := t.TempDir()
			dir := filepath.Join(outside, "dir")
			if _, err := Extract(bytes.NewReader(archive(t, "dir/", "secret=keep")), outside, Options{}); err != nil {
				t.Fatal(err)
			}
			if _, err := Extract(bytes.NewReader(archive(t, strings.Fields(c.before)...)), dir, Options{}); err != nil {
				t.Fatal(err)
			}
			_, err := Extract(bytes.NewReader(archive(t, strings.Fields(c.entries)...)), dir, Options{TempName: ".temp", Sync: true})
			if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("error %v, want %q", err, c.err)
			}
			if got := content(t, dir); got != c.want {
				t.Errorf("the directory has %q, want %q", got, c.want)
			}
			if got := content(t, outside); !strings.HasSuffix(got, " secret=keep") {
				t.Errorf("its parent has %q", got)
			}
		})
	}
}

func TestInterruptedArchiveLeavesWholeFiles(t *testing.T) {
	const size = 2000
	old, restored := "a="+strings.Repeat("o", size), "a="+strings.Repeat("n", size)
	whole := archive(t, restored)
	for length := 0; length < len(whole); length += 128 {
		dir := t.TempDir()
		if _, err := Extract(bytes.NewReader(archive(t, old)), dir, Options{}); err != nil {
			t.Fatal(err)
		}
		if _, err := Extract(bytes.NewReader(whole[:length]), dir, Options{}); !errors.Is(err, ErrIncomplete) {
			t.Errorf("after %d bytes: error %v", length, err)
		}
		if got := content(t, dir); got != old && got != restored {
			t.Errorf("after %d bytes, the directory has %q", length, got)
		}
	}
}

func TestNoFollow(t *testing.T) {
	const before = "d->e e/ e/a=keep e/sub/"
	for _, entries := range []string{"d/", "d/a=new", "d/sub/", "d/sub/a=new", "../a=new"} {
		dir := t.TempDir()
		if _, err := Extract(bytes.NewReader(archive(t, strings.Fields(before)...)), dir, Options{NoFollow: true}); err != nil {
			t.Fatal(err)
		}
		_, err := Extract(bytes.NewReader(archive(t, entries)), dir, Options{NoFollow: true})
		if got := content(t, dir); err == nil || got != before {
			t.Errorf("%s: the directory has %q, error %v", entries, got, err)
		}
	}
}

func TestBeforeReplaceCanKeepAFile(t *testing.T) {
	dir := t.TempDir()
	errFull := errors.New("full")
	options := Options{BeforeReplace: func(*os.Root, string) error { return errFull }}
	if _, err := Extract(bytes.NewReader(archive(t, "d/", "d/a=old")), dir, options); err != nil {
		t.Fatal(err)
	}
	_, err := Extract(bytes.NewReader(archive(t, "d/", "d/a=new")), dir, options)
	if got := content(t, dir); !errors.Is(err, errFull) || got != "d/ d/a=old" {
		t.Errorf("the directory has %q, error %v", got, err)
	}
}
