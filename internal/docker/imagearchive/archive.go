// Package imagearchive reads the archives that docker save writes. It leaves out the layers that
// a receiver has, and checks that a sender names no layers that it does not have.
package imagearchive

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
)

const (
	manifestFile = "manifest.json"
	blockBytes   = 512
	// maxDocumentBytes limits the JSON files of an archive. The largest are software bills of materials.
	maxDocumentBytes = 32 << 20
)

// Archive is the archive of one image in a temporary file. Several goroutines may read it at once.
type Archive struct {
	file    *os.File
	entries []entry
	layers  []string // the names of their files, lowest first
}

// entry is the range of a file in the archive, with its header and padding.
type entry struct {
	name       string
	start, end int64
}

// Spool copies an archive to a temporary file in dir. An empty dir is the system's default.
func Spool(dir string, source io.Reader) (*Archive, error) {
	file, err := os.CreateTemp(dir, ".shoal-image-")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(file.Name()) // Windows refuses this while it is open, so Close tries again
	a := &Archive{file: file}
	size, err := io.Copy(file, source)
	if err == nil {
		err = a.index(size)
	}
	if err != nil {
		a.Close()
		return nil, fmt.Errorf("store the image in a temporary file: %w", err)
	}
	return a, nil
}

// Close deletes the file.
func (a *Archive) Close() {
	_ = a.file.Close() // its content is not needed
	_ = os.Remove(a.file.Name())
}

func (a *Archive) index(size int64) error {
	if _, err := a.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	var images []struct{ Layers []string }
	links := map[string]string{}
	var start int64
	for reader := tar.NewReader(a.file); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		content, err := a.file.Seek(0, io.SeekCurrent)
		if err != nil {
			return err
		}
		name := path.Clean(header.Name)
		end := content + (header.Size+blockBytes-1)/blockBytes*blockBytes
		if header.Size > 0 && header.Typeflag != tar.TypeReg { // tar stores less than that, or nothing
			return fmt.Errorf("entry %.100q has a size, but is no regular file", name)
		}
		a.entries = append(a.entries, entry{name, start, end})
		start = end
		if header.Typeflag == tar.TypeSymlink { // engines before 25 link a layer that occurs twice
			links[name] = path.Join(path.Dir(name), header.Linkname)
		}
		if name == manifestFile {
			if err := json.NewDecoder(io.LimitReader(reader, maxDocumentBytes)).Decode(&images); err != nil {
				return fmt.Errorf("read %s: %w", manifestFile, err)
			}
		}
	}
	if start > size { // the reader accepts a file that ends within an entry's padding
		return io.ErrUnexpectedEOF
	}
	if len(images) != 1 {
		return fmt.Errorf("the archive has %d images instead of one", len(images))
	}
	a.layers = resolveLinks(images[0].Layers, links)
	return nil
}

func resolveLinks(names []string, links map[string]string) (files []string) {
	for _, name := range names {
		name = path.Clean(name)
		if target, isLink := links[name]; isLink {
			name = target
		}
		files = append(files, name)
	}
	return files
}

// Without returns the archive without its lowest layers, and the size of that. An engine that has
// those layers can load it.
func (a *Archive) Without(layers int) (archive io.Reader, size int64) {
	omitted := map[string]bool{}
	for i, name := range a.layers {
		omitted[name] = i < layers // a higher layer may have the same file
	}
	var parts []io.Reader
	for _, e := range a.entries {
		if !omitted[e.name] {
			parts = append(parts, io.NewSectionReader(a.file, e.start, e.end-e.start))
			size += e.end - e.start
		}
	}
	trailer := make([]byte, 2*blockBytes)
	parts = append(parts, bytes.NewReader(trailer))
	return io.MultiReader(parts...), size + int64(len(trailer))
}

// SharedLayers returns how many of their lowest layers two images have in common.
func SharedLayers(a, b []string) (count int) {
	for count < min(len(a), len(b)) && a[count] == b[count] {
		count++
	}
	return count
}
