package imagearchive

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"

	"shoal/internal/apierr"
)

const (
	// maxDigests limits the files of an archive, and the digests that they name.
	maxDigests = 10_000
	// maxZstdWindow is the largest window that the zstd program accepts by default.
	maxZstdWindow = 128 << 20
)

// Restrict copies an archive from an untrusted sender, and returns the digests of its layers.
//
// An engine uses a layer that it already has without looking at the archive. The sender could
// thus obtain a layer, or learn that it exists, by naming its digest. Restrict fails unless each
// layer is in the archive with the right content, or allowed. The files that make an engine load
// the image are written only after that check.
func Restrict(w io.Writer, archive io.Reader, allowed func(digest string) bool) (layers []string, _ error) {
	c := contents{files: set{}, documents: set{}, diffIDs: set{}, blobs: set{}, children: set{}}
	out := tar.NewWriter(w)
	lists, err := c.copyFiles(out, tar.NewReader(archive))
	if err != nil {
		return nil, err
	}
	hasLayer := func(digest string) bool { return c.files[digest] || allowed(digest) }
	if !c.diffIDs.all(hasLayer) {
		return nil, apierr.Invalid("the archive lacks a layer of its image: send the whole output of 'docker save'")
	}
	used := c.diffIDs
	isClosed := c.blobs.all(hasLayer) && c.children.all(func(digest string) bool { return c.documents[digest] })
	if isClosed {
		maps.Copy(used, c.blobs)
	} else { // as when it names other platforms; engines then read only manifest.json
		delete(lists, "index.json")
		delete(lists, "oci-layout")
	}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(lists[name]))}
		if err := out.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := out.Write(lists[name]); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(used, func(digest string, _ bool) bool { return c.documents[digest] })
	return slices.Sorted(maps.Keys(used)), out.Close()
}

type set map[string]bool

func (s set) all(satisfies func(string) bool) bool {
	for member := range s {
		if !satisfies(member) {
			return false
		}
	}
	return true
}

// contents holds digests. Every file is examined in the same way, because its name proves nothing.
type contents struct {
	files     set // of all files, as they are and uncompressed
	documents set // of the files that are JSON objects

	// What those documents name:
	diffIDs  set // uncompressed layers
	blobs    set // layers as they are stored
	children set // configs and manifests
}

// document has the references of an image config, a manifest and an index.
type document struct {
	RootFS struct {
		DiffIDs []string `json:"diff_ids"`
	} `json:"rootfs"`
	Config    descriptor   `json:"config"`
	Layers    []descriptor `json:"layers"`
	Manifests []descriptor `json:"manifests"`
}

type descriptor struct {
	Digest string `json:"digest"`
}

// Other bytes at the start of an archive could make the engine decompress it to another one.
var plainEntryName = regexp.MustCompile(`^[A-Za-z0-9._/-]+$`)

// copyFiles returns the files that list the images instead of copying them.
func (c contents) copyFiles(out *tar.Writer, in *tar.Reader) (lists map[string][]byte, _ error) {
	lists = map[string][]byte{}
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return lists, nil
		}
		if err != nil {
			return nil, err
		}
		name := path.Clean(header.Name)
		if !plainEntryName.MatchString(header.Name) || !fs.ValidPath(name) {
			return nil, apierr.Invalid("the image archive contains an unsupported entry %.100q", header.Name)
		}
		switch name {
		case manifestFile, "index.json", "oci-layout":
			lists[name], err = c.readList(in, header)
		default:
			if err = out.WriteHeader(header); err == nil {
				err = c.add(io.TeeReader(in, out))
			}
		}
		if err != nil {
			return nil, err
		}
		if max(len(c.files), len(c.diffIDs), len(c.blobs), len(c.children)) > maxDigests {
			return nil, apierr.Invalid("the image archive has more than %d files or layers", maxDigests)
		}
	}
}

func (c contents) readList(in io.Reader, header *tar.Header) ([]byte, error) {
	if header.Size > maxDocumentBytes {
		return nil, apierr.Invalid("the image's %s is longer than %d bytes", header.Name, maxDocumentBytes)
	}
	var list bytes.Buffer
	err := c.add(io.TeeReader(in, &list))
	return list.Bytes(), err
}

// add reads a file to its end.
func (c contents) add(file io.Reader) error {
	stored := digest.Canonical.Digester()
	content := bufio.NewReaderSize(io.TeeReader(file, stored.Hash()), 64<<10)
	isDocument := false
	if uncompressed, isCompressed := uncompressedDigest(content); isCompressed {
		c.files[uncompressed.String()] = true
	} else {
		limited := &io.LimitedReader{R: content, N: maxDocumentBytes}
		isDocument = c.addReferences(limited)
		if limited.N == 0 {
			return apierr.Invalid("the image archive has a JSON file of more than %d bytes", maxDocumentBytes)
		}
	}
	if _, err := io.Copy(io.Discard, content); err != nil {
		return err
	}
	c.files[stored.Digest().String()] = true
	if isDocument {
		c.documents[stored.Digest().String()] = true
	}
	return nil
}

// uncompressedDigest reads a file only if it is compressed. A damaged one gets the digest of its intact part.
func uncompressedDigest(content *bufio.Reader) (_ digest.Digest, isCompressed bool) {
	uncompressed := digest.Canonical.Digester()
	magic, _ := content.Peek(4) // a shorter file is not compressed
	switch {
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		if reader, err := gzip.NewReader(content); err == nil {
			_, _ = io.Copy(uncompressed.Hash(), reader)
		}
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		if reader, err := zstd.NewReader(content, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow)); err == nil {
			defer reader.Close()
			_, _ = io.Copy(uncompressed.Hash(), reader)
		}
	default:
		return "", false
	}
	return uncompressed.Digest(), true
}

// addReferences reports whether a file starts with a JSON object.
func (c contents) addReferences(file io.Reader) bool {
	var text json.RawMessage
	if json.NewDecoder(file).Decode(&text) != nil || text[0] != '{' {
		return false
	}
	var d document
	_ = json.Unmarshal(text, &d) // a field of the wrong type does not hide the others
	for _, id := range d.RootFS.DiffIDs {
		c.diffIDs[id] = true
	}
	for _, layer := range d.Layers {
		c.blobs[layer.Digest] = true
	}
	for _, child := range append(d.Manifests, d.Config) {
		if child.Digest != "" {
			c.children[child.Digest] = true
		}
	}
	return true
}
