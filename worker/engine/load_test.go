package engine

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
)

func archiveOf(t *testing.T, headers ...tar.Header) *bytes.Buffer {
	t.Helper()
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	for _, h := range headers {
		text := h.Uname // not its meaning: what the file holds
		h.Uname, h.Size = "", int64(len(text))
		if err := out.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(out, text); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return &archive
}

func TestNamesInAnArchiveAreDropped(t *testing.T) {
	archive := archiveOf(t,
		tar.Header{Typeflag: tar.TypeReg, Name: "a.json", Uname: "config"},
		tar.Header{Typeflag: tar.TypeDir, Name: "b/"},
		tar.Header{Typeflag: tar.TypeSymlink, Name: "b/layer.tar", Linkname: "../c/layer.tar"},
		tar.Header{Typeflag: tar.TypeReg, Name: "./manifest.json", Uname: `[{"Config":"a.json","RepoTags":["nginx:latest"],"repotags":["nginx:1"],"Layers":["b/layer.tar"]}]`},
		tar.Header{Typeflag: tar.TypeReg, Name: "index.json", Uname: `{"schemaVersion":2,"manifests":[{"digest":"d","annotations":{"io.containerd.image.name":"nginx"}}]}`},
		tar.Header{Typeflag: tar.TypeReg, Name: "repositories", Uname: `{"nginx":{"latest":"b"}}`},
	)
	var got bytes.Buffer
	if err := WithoutNames(&got, archive, Manifests{}); err != nil {
		t.Fatal(err)
	}
	if text := got.String(); strings.Contains(text, "nginx") || !strings.Contains(text, `"Layers":["b/layer.tar"]`) || !strings.Contains(text, `"digest":"d"`) || !strings.Contains(text, "config") {
		t.Errorf("archive: %q", text)
	}
}

func TestArchivesThatAreNoImage(t *testing.T) {
	whole := archiveOf(t, tar.Header{Typeflag: tar.TypeReg, Name: "a", Uname: strings.Repeat("x", 4096)}).Bytes()
	for _, c := range []struct {
		name    string
		archive io.Reader
		is      func(error) bool
	}{
		{"a link to a directory", archiveOf(t, tar.Header{Typeflag: tar.TypeSymlink, Name: "x", Linkname: "."}), errdefs.IsInvalidArgument},
		{"a list by a link", archiveOf(t, tar.Header{Typeflag: tar.TypeSymlink, Name: "manifest.json", Linkname: "b/layer.tar"}), errdefs.IsInvalidArgument},
		{"a device", archiveOf(t, tar.Header{Typeflag: tar.TypeChar, Name: "null"}), errdefs.IsInvalidArgument},
		{"no list", archiveOf(t, tar.Header{Typeflag: tar.TypeReg, Name: "manifest.json", Uname: "{"}), errdefs.IsInvalidArgument},
		{"cut between files", archiveOf(t, tar.Header{Typeflag: tar.TypeReg, Name: "a.json"}), errdefs.IsUnavailable},
		{"cut short", bytes.NewReader(whole[:2000]), errdefs.IsUnavailable},
		{"reset after its end", io.MultiReader(bytes.NewReader(whole), broken{}), errdefs.IsUnavailable},
	} {
		if err := WithoutNames(io.Discard, c.archive, Manifests{}); !c.is(err) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("stream reset") }
