package source

import (
	"archive/tar"
	"archive/zip"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/opencontainers/go-digest"

	"shoal/cli/localfile"
)

// A bundle is a ZIP file. Unlike tar, ZIP can store a stream of unknown size, gives access
// to the chart without reading the images, and has checksums.
const (
	bundleFormat     = 1
	manifestName     = "bundle.json"
	bundleChartDir   = "chart/"
	maxManifestBytes = 1 << 20
)

type bundleManifest struct {
	Format int
	Chart  string // the name of its archive in bundleChartDir
	Images []Image
}

// Image is a container image in a bundle.
type Image struct {
	Name     string // as the chart refers to it
	Platform string `json:",omitempty"` // that the chart requests
	ID       string // on the engine that saved it

	OS, Architecture string
}

// file is the output of "docker save" in the bundle.
func (i Image) file() string { return "images/" + strings.TrimPrefix(i.ID, "sha256:") + ".tar" }

// Bundle is an open file with a chart and its images.
type Bundle struct {
	Images []Image

	path string
	file *zip.ReadCloser
}

// WriteBundle writes a bundle of the chart directory or archive at chartPath. It streams
// the archive that save returns for each image.
func WriteBundle(output, chartPath string, images []Image, save func(Image) (io.ReadCloser, error)) error {
	if err := localfile.CheckReplace(output, "bundle", hasBundleManifest); err != nil {
		return err
	}
	a, err := archiveOf(chartPath)
	if err != nil {
		return err
	}
	manifest, err := json.MarshalIndent(bundleManifest{Format: bundleFormat, Chart: a.name, Images: images}, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(output, 0o644, func(file io.Writer) error {
		w := zip.NewWriter(file)
		w.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestSpeed) })
		err := errors.Join(addEntry(w, manifestName, manifest), addEntry(w, bundleChartDir+a.name, a.data))
		if err == nil && a.provenance != nil {
			err = addEntry(w, bundleChartDir+a.name+provenanceSuffix, a.provenance)
		}
		written := map[string]bool{}
		for _, image := range images {
			if err == nil && !written[image.ID] {
				written[image.ID], err = true, addImage(w, image, save)
			}
		}
		if err != nil {
			return err
		}
		return w.Close()
	})
}

// archiveOf packages a directory. An archive keeps its bytes, so its signature stays valid.
func archiveOf(path string) (*archive, error) {
	c, err := loadComplete(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return pack(c)
	}
	return readArchive(path)
}

func addEntry(w *zip.Writer, name string, data []byte) error {
	entry, err := w.Create(name)
	if err == nil {
		_, err = entry.Write(data)
	}
	return err
}

func addImage(w *zip.Writer, image Image, save func(Image) (io.ReadCloser, error)) error {
	entry, err := w.Create(image.file())
	if err != nil {
		return err
	}
	stream, err := save(image)
	if err == nil {
		defer stream.Close()
		err = checkImageArchive(io.TeeReader(stream, entry))
	}
	if err != nil {
		return fmt.Errorf("save image %s: %w", image.Name, err)
	}
	return nil
}

// hasBundleManifest tells a bundle from other ZIP files.
func hasBundleManifest(path string) bool {
	file, err := zip.OpenReader(path)
	if err != nil {
		return false
	}
	_, err = fs.Stat(file, manifestName)
	return errors.Join(err, file.Close()) == nil
}

func isBundle(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false // opening a pipe would block
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var magic [4]byte
	_, err = file.ReadAt(magic[:], 0)
	return err == nil && string(magic[:]) == "PK\x03\x04"
}

func locateBundle(path string, o Options) (*Located, error) {
	file, err := zip.OpenReader(path)
	if err != nil {
		return nil, fmt.Errorf("bundle %s is truncated or corrupt; copy it again: %w", path, err)
	}
	b := &Bundle{path: path, file: file}
	l, err := b.extractChart(o)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("bundle %s: %w", path, err), file.Close())
	}
	if o.Verify {
		o.printf("WARNING: the signature covers the chart, but not the images in the bundle")
	}
	l.Bundle = b
	return l, nil
}

func (b *Bundle) extractChart(o Options) (*Located, error) {
	manifest, err := b.readManifest()
	if err != nil {
		return nil, err
	}
	b.Images = manifest.Images
	a := &archive{name: manifest.Chart}
	if a.data, err = readFile(b.file, bundleChartDir+a.name, maxArchiveBytes); err != nil {
		return nil, fmt.Errorf("the chart is corrupt: %w", err)
	}
	a.provenance, err = readFile(b.file, bundleChartDir+a.name+provenanceSuffix, maxProvenanceBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the provenance file is corrupt: %w", err)
	}
	if err := a.verifyIfRequired(o); err != nil {
		return nil, err
	}
	return a.locate()
}

func (b *Bundle) readManifest() (m bundleManifest, err error) {
	for _, file := range b.file.File {
		if escapes(file.Name) {
			return m, fmt.Errorf("the path %q leaves the bundle", file.Name)
		}
	}
	data, err := readFile(b.file, manifestName, maxManifestBytes)
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	if err != nil {
		return m, fmt.Errorf("it is corrupt, or was not created by 'shoal app bundle': %w", err)
	}
	if m.Format != bundleFormat {
		return m, fmt.Errorf("format %d is not supported; upgrade shoal", m.Format)
	}
	for _, image := range m.Images {
		if _, err := digest.Parse(image.ID); err != nil {
			return m, fmt.Errorf("image %q has the invalid ID %q", image.Name, image.ID)
		}
	}
	return m, nil
}

func escapes(name string) bool {
	clean := path.Clean(strings.ReplaceAll(name, `\`, "/"))
	return path.IsAbs(clean) || clean == ".." || strings.HasPrefix(clean, "../")
}

// Open returns an image in the format of "docker save".
func (b *Bundle) Open(image Image) (io.ReadCloser, error) { return b.file.Open(image.file()) }

// Check reads all images, so that damage is found before the engine gets any of them.
func (b *Bundle) Check(ctx context.Context) error {
	for _, image := range b.Images {
		stream, err := b.Open(image)
		if err == nil {
			err = errors.Join(checkImageArchive(contextReader{ctx, stream}), stream.Close())
		}
		if err != nil {
			return fmt.Errorf("bundle %s: image %s is corrupt: %w", b.path, image.Name, err)
		}
	}
	return nil
}

// checkImageArchive reads a tar stream to its end, where a ZIP entry verifies its checksum.
func checkImageArchive(stream io.Reader) error {
	hasManifest := false
	for files := tar.NewReader(stream); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		target := header.Linkname
		if header.Typeflag == tar.TypeSymlink && !path.IsAbs(target) {
			target = path.Join(path.Dir(header.Name), target)
		}
		if escapes(header.Name) || escapes(target) {
			return fmt.Errorf("the path %q leaves the archive", header.Name)
		}
		hasManifest = hasManifest || path.Clean(header.Name) == "manifest.json"
	}
	if !hasManifest {
		return errors.New("the archive has no manifest.json")
	}
	_, err := io.Copy(io.Discard, stream)
	return err
}

type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}
