package imagearchive

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"
)

// file is a symbolic link if its content starts with "->".
type file struct{ name, content string }

func archiveOf(t testing.TB, files ...file) *bytes.Buffer {
	t.Helper()
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	for _, f := range files {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: f.name, Size: int64(len(f.content))}
		if target, isLink := strings.CutPrefix(f.content, "->"); isLink {
			header = &tar.Header{Typeflag: tar.TypeSymlink, Name: f.name, Linkname: target}
			f.content = ""
		}
		must(t, out.WriteHeader(header))
		_, err := io.WriteString(out, f.content)
		must(t, err)
	}
	must(t, out.Close())
	return &archive
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func namesIn(archive io.Reader) string {
	var names []string
	for in := tar.NewReader(archive); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return strings.Join(names, " ")
		}
		if err != nil {
			return err.Error()
		}
		names = append(names, header.Name)
	}
}

func TestWithoutLeavesOutTheLowestLayers(t *testing.T) {
	dir := t.TempDir()
	a, err := Spool(dir, archiveOf(t,
		file{"a/layer.tar", strings.Repeat("a", 513)}, file{"b/layer.tar", "b"}, file{"c/layer.tar", "->../a/layer.tar"},
		file{"d/layer.tar", "d"}, file{manifestFile, `[{"Layers":["a/layer.tar","b/layer.tar","c/layer.tar","./d/layer.tar"]}]`}))
	must(t, err)
	defer a.Close()
	for layers, want := range []string{
		"a/layer.tar b/layer.tar c/layer.tar d/layer.tar manifest.json",
		"a/layer.tar b/layer.tar c/layer.tar d/layer.tar manifest.json", // the third layer needs the first one's file
		"a/layer.tar c/layer.tar d/layer.tar manifest.json",
		"c/layer.tar d/layer.tar manifest.json",
		"c/layer.tar manifest.json",
		"c/layer.tar manifest.json",
	} {
		archive, size := a.Without(layers)
		content, err := io.ReadAll(archive)
		if got := namesIn(bytes.NewReader(content)); got != want || int64(len(content)) != size || err != nil {
			t.Errorf("without %d: %q in %d bytes, %v; want %q in %d", layers, got, len(content), err, want, size)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("a crash would leave %v", left)
	}
}

func TestSpoolRefusesWhatIsNoImage(t *testing.T) {
	for _, archive := range []io.Reader{strings.NewReader("text"), archiveOf(t, file{"a", "a"}), archiveOf(t, file{manifestFile, "[{},{}]"})} {
		if _, err := Spool(t.TempDir(), archive); err == nil {
			t.Error("no error")
		}
	}
}

func sum(content string) string { return digest.FromString(content).String() }

func config(layers ...string) string {
	var ids []string
	for _, layer := range layers {
		ids = append(ids, fmt.Sprintf("%q", sum(layer)))
	}
	return `{"config":{"Cmd":["x"]},"rootfs":{"diff_ids":[` + strings.Join(ids, ",") + `]}}`
}

// layout returns an OCI layout whose manifest names the blobs, but does not contain them.
func layout(config string, blobs ...string) []file {
	var layers []string
	for _, blob := range blobs {
		layers = append(layers, fmt.Sprintf(`{"digest":%q}`, sum(blob)))
	}
	manifest := fmt.Sprintf(`{"config":{"digest":%q},"layers":[%s]}`, sum(config), strings.Join(layers, ","))
	index := fmt.Sprintf(`{"manifests":[{"digest":%q}]}`, sum(manifest))
	return []file{{"index.json", index}, {"oci-layout", "{}"}, {manifestFile, "[]"}, {"config", config}, {"manifest", manifest}}
}

func gzipped(t testing.TB, content string) string {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := io.WriteString(w, content)
	must(t, errors.Join(err, w.Close()))
	return out.String()
}

func TestRestrictAcceptsOnlyLayersThatTheSenderHas(t *testing.T) {
	const (
		own, secret, fresh = "own layer", "another stack's layer", "new layer"
		withIndex          = "index.json manifest.json oci-layout"
	)
	encoder, err := zstd.NewWriter(nil)
	must(t, err)
	zipped := gzipped(t, fresh)
	zstandard := string(encoder.EncodeAll([]byte(fresh), nil))
	list := file{manifestFile, "[]"}
	for name, c := range map[string]struct {
		files  []file
		lists  string // that reach the engine; empty: refused
		layers []string
	}{
		"whole":                 {[]file{list, {"c", config(fresh)}, {"l", fresh}}, manifestFile, []string{fresh}},
		"without an own layer":  {append(layout(config(own, fresh), own, fresh), file{"l", fresh}), withIndex, []string{own, fresh}},
		"gzip":                  {append(layout(config(fresh), zipped), file{"l", zipped}), withIndex, []string{fresh, zipped}},
		"zstd":                  {append(layout(config(fresh), zstandard), file{"l", zstandard}), withIndex, []string{fresh, zstandard}},
		"another's blob":        {layout(config(own), secret), manifestFile, []string{own}},
		"a compressed config":   {append(layout(config(secret))[:3], file{"c", gzipped(t, config(secret))}), manifestFile, nil},
		"another's layer":       {files: []file{list, {"c", config(secret, fresh)}, {"l", fresh}}},
		"a file under its name": {files: []file{list, {"c", config(secret)}, {"blobs/sha256/" + digest.FromString(secret).Encoded(), "x"}}},
		"a config as the index": {files: []file{list, {"index.json", config(secret)}}},
		"a field of a bad type": {files: []file{list, {"c", `{"layers":7,` + config(secret)[1:]}}},
		"a padded config":       {files: []file{list, {"c", strings.Repeat(" ", maxDocumentBytes) + config(secret)}}},
		"a name like gzip":      {files: []file{{"\x1f\x8b\x08", "x"}, list}},
		"a list by another way": {files: []file{{"../manifest.json", "[]"}}},
	} {
		var out bytes.Buffer
		layers, err := Restrict(&out, archiveOf(t, c.files...), func(digest string) bool { return digest == sum(own) })
		lists := slices.DeleteFunc(strings.Fields(namesIn(&out)), func(name string) bool { return !strings.Contains(withIndex, name) || len(name) < 10 })
		var want []string
		for _, layer := range c.layers {
			want = append(want, sum(layer))
		}
		slices.Sort(want)
		if strings.Join(lists, " ") != c.lists || errdefs.IsInvalidArgument(err) != (c.lists == "") || !slices.Equal(layers, want) {
			t.Errorf("%s: lists %q, layers %q, %v; want %q, %q", name, lists, layers, err, c.lists, want)
		}
	}
}
