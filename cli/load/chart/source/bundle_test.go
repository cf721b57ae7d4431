package source

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"
)

// imageArchive returns a tar file with a manifest, an incompressible layer and the extra entries.
func imageArchive(t *testing.T, extra ...tar.Header) []byte {
	t.Helper()
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	for _, h := range append(extra, tar.Header{Name: "manifest.json"}, tar.Header{Name: "a/layer.tar", Size: 64 << 10}) {
		ok(t, w.WriteHeader(&h))
		_, err := io.CopyN(w, rand.Reader, h.Size)
		ok(t, err)
	}
	ok(t, w.Close())
	return data.Bytes()
}

func writeTestBundle(chartPath string, image []byte) ([]Image, error) {
	id := digest.FromBytes(image).String()
	images := []Image{{Name: "web:1", ID: id}, {Name: "web:latest", ID: id}}
	return images, WriteBundle("bundle", chartPath, images, func(Image) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(image)), nil
	})
}

func TestBundleRoundTrip(t *testing.T) {
	setup(t)
	publish(t, "db", newSigner(t, "keys"), "1.0.0")
	image := imageArchive(t, tar.Header{Name: "b/layer.tar", Typeflag: tar.TypeSymlink, Linkname: "../a/layer.tar"})
	images, err := writeTestBundle("public/db-1.0.0.tgz", image)
	ok(t, err)
	l, err := Locate(t.Context(), "bundle", Options{Verify: true, Keyring: "keys"})
	ok(t, err)
	ok(t, l.Bundle.Check(t.Context()))
	stream, err := l.Bundle.Open(images[1])
	ok(t, err)
	got, err := io.ReadAll(stream)
	if err != nil || !bytes.Equal(got, image) || !slices.Equal(l.Bundle.Images, images) || read(t, l.Path) != read(t, "public/db-1.0.0.tgz") {
		t.Errorf("the bundle's content differs: %v, %v", l.Bundle.Images, err)
	}
	if len(read(t, "bundle")) > 2*len(image)-len(image)/4 {
		t.Error("an image with two names is stored twice")
	}
	l.Close()
	if _, err := os.Stat(l.Path); err == nil {
		t.Error("Close left the chart behind")
	}
}

func TestDamagedBundlesAreRefused(t *testing.T) {
	setup(t)
	writeChart(t, "db", "1.0.0")
	image := imageArchive(t)
	_, err := writeTestBundle("db", image)
	ok(t, err)
	good := []byte(read(t, "bundle"))
	_, err = writeTestBundle("db", image[:len(image)/2])
	refused(t, err, "save image web:1")
	if read(t, "bundle") != string(good) {
		t.Error("a failed write replaced the bundle")
	}
	refused(t, Verify("bundle", Options{}), "not signed")

	flipped := slices.Clone(good)
	flipped[len(good)/2]++
	zipOf := func(name, content string) []byte {
		var data bytes.Buffer
		w := zip.NewWriter(&data)
		ok(t, addEntry(w, name, []byte(content)))
		ok(t, w.Close())
		return data.Bytes()
	}
	for want, data := range map[string][]byte{
		"truncated":              good[:len(good)-100],
		"image web:1 is corrupt": flipped,
		"leaves the bundle":      zipOf("../x", ""),
		"was not created by":     zipOf("x", ""),
		"upgrade shoal":          zipOf(manifestName, `{"Format": 2}`),
		"invalid ID":             zipOf(manifestName, `{"Format": 1, "Images": [{"ID": "../x"}]}`),
		"the chart is corrupt":   zipOf(manifestName, `{"Format": 1, "Chart": "../bundle.json"}`),
	} {
		ok(t, writeFile("bundle", data))
		l, err := Locate(t.Context(), "bundle", Options{})
		if err == nil {
			err = l.Bundle.Check(t.Context())
			l.Close()
		}
		refused(t, err, want)
	}
	for _, h := range []tar.Header{{Name: "../x"}, {Name: "/x"}, {Name: "a/b", Typeflag: tar.TypeSymlink, Linkname: "../../x"}} {
		refused(t, checkImageArchive(bytes.NewReader(imageArchive(t, h))), "leaves the archive")
	}
}

func TestBundleReplacesOnlyABundle(t *testing.T) {
	setup(t)
	publish(t, "db", nil, "1.0.0")
	for range 2 {
		_, err := writeTestBundle("public/db-1.0.0.tgz", imageArchive(t))
		ok(t, err)
	}
	ok(t, os.WriteFile("bundle", []byte("values"), 0o600))
	if _, err := writeTestBundle("public/db-1.0.0.tgz", imageArchive(t)); err == nil || read(t, "bundle") != "values" {
		t.Errorf("another file was replaced: %v", err)
	}
}
