package engine

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/jsonmessage"
)

// maxIndex is how long a list of what is in an archive may be. 4 MiB: a line for
// each of ten thousand layers.
const maxIndex = 4 << 20

// Load takes in the images of an archive, as docker save writes it, but none of
// the names that it gives them: it comes from another node, and only the caller
// knows what its image is to be called.
func (e *Engine) Load(ctx context.Context, archive io.Reader) error {
	_, err := e.loadNameless(ctx, archive, Manifests{})
	return err
}

// LoadNew is Load for an image whose ID on this engine is not known yet, and returns that ID.
func (e *Engine) LoadNew(ctx context.Context, archive io.Reader) (string, error) {
	id, err := e.loadNameless(ctx, archive, Manifests{})
	if err == nil && id == "" || errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "", errdefs.ErrInvalidArgument.WithMessage("the archive contains no complete image: send the uncompressed output of 'docker save'")
	}
	return id, err
}

// loadNameless returns the engine's ID for the loaded image, and adds the
// archive's manifests to seen.
func (e *Engine) loadNameless(ctx context.Context, archive io.Reader, seen Manifests) (string, error) {
	in, finish := pipeFrom(func(out io.Writer) error { return WithoutNames(out, archive, seen) })
	id, err := e.load(ctx, in)
	if broken := finish(); broken != nil && !errors.Is(broken, io.ErrClosedPipe) {
		return "", broken // the engine only says that something was wrong
	}
	if err != nil {
		return "", err
	}
	return id, e.checkComplete(ctx, id)
}

// pipeFrom returns what write writes. finish ends the reading, and returns the error of write.
func pipeFrom(write func(io.Writer) error) (_ io.Reader, finish func() error) {
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(out)
		_ = out.CloseWithError(err) // never fails; nil is the end
		written <- err
	}()
	return in, func() error {
		_ = in.Close() // never fails
		return <-written
	}
}

func (e *Engine) load(ctx context.Context, archive io.Reader) (id string, err error) {
	response, err := e.client().ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
	if err != nil {
		return "", kind(err)
	}
	defer response.Body.Close()
	for decoder := json.NewDecoder(response.Body); ; {
		var line jsonmessage.JSONMessage
		switch err := decoder.Decode(&line); {
		case errors.Is(err, io.EOF):
			return id, nil
		case err != nil:
			return "", kind(err)
		case line.Error != nil:
			return "", fmt.Errorf("%w: %s", errdefs.ErrUnknown, line.Error.Message)
		}
		if loaded, ok := strings.CutPrefix(line.Stream, "Loaded image ID: "); ok {
			id = strings.TrimSpace(loaded)
		}
	}
}

// Tag gives an image one more name, which no other image has any more.
func (e *Engine) Tag(ctx context.Context, id, ref string) error {
	return kind(e.client().ImageTag(ctx, id, ref))
}

// WithoutNames copies an archive of images, and leaves out what would name them.
// It adds the archive's manifests to seen.
func WithoutNames(w io.Writer, archive io.Reader, seen Manifests) error {
	in, out := tar.NewReader(archive), tar.NewWriter(w)
	listed := false
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			// What follows the end belongs to the archive: whoever sends it waits for it
			// to be read, and only then is it known to be whole.
			if _, err := io.Copy(io.Discard, archive); err != nil {
				return unavailable(err)
			}
			if !listed { // the end of a file may look like that of the archive
				return unavailable(io.ErrUnexpectedEOF)
			}
			return out.Close()
		}
		if err != nil {
			return unavailable(err)
		}
		listed = listed || path.Clean(header.Name) == "manifest.json"
		content, err := seen.record(in, header.Size)
		if err != nil {
			return unavailable(err)
		}
		if err := copyNameless(out, content, header); err != nil {
			return err
		}
	}
}

func copyNameless(out *tar.Writer, in io.Reader, header *tar.Header) error {
	base := path.Base(path.Clean(header.Name))
	switch header.Typeflag {
	case tar.TypeDir, tar.TypeReg:
	case tar.TypeSymlink: // a layer that is there twice
		if base == "layer.tar" && strings.HasSuffix(header.Linkname, "/layer.tar") {
			break
		}
		fallthrough // any other could stand for one of the lists below
	default:
		return fmt.Errorf("the image archive contains an unsupported entry %s: %w", header.Name, errdefs.ErrInvalidArgument)
	}
	var strip func([]byte) ([]byte, error)
	switch base {
	case "repositories":
		return nil
	case "manifest.json":
		// A parent would put the image into the cache of builds on this engine.
		strip = func(text []byte) ([]byte, error) { return stripEach(text, "RepoTags", "Parent") }
	case "index.json":
		strip = stripIndex
	default:
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		_, err := io.Copy(out, in)
		return unavailable(err)
	}
	text, err := io.ReadAll(io.LimitReader(in, maxIndex+1))
	if err != nil {
		return unavailable(err)
	}
	if len(text) > maxIndex {
		return fmt.Errorf("the image's %s is longer than %d bytes: %w", header.Name, maxIndex, errdefs.ErrInvalidArgument)
	}
	if text, err = strip(text); err != nil {
		return fmt.Errorf("the image's %s: %w: %w", header.Name, errdefs.ErrInvalidArgument, err)
	}
	header.Size = int64(len(text))
	if err := out.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(out, bytes.NewReader(text))
	return err
}

// unavailable: a stream that breaks off is one to ask for again. One that nobody
// reads any more stays what it is.
func unavailable(err error) error {
	if err == nil || errors.Is(err, io.ErrClosedPipe) {
		return err
	}
	return fmt.Errorf("read the image: %w: %w", errdefs.ErrUnavailable, err)
}

// stripEach takes fields out of each object of a list.
func stripEach(text []byte, fields ...string) ([]byte, error) {
	var list []map[string]json.RawMessage
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, err
	}
	for _, o := range list {
		for key := range o {
			if slices.ContainsFunc(fields, func(field string) bool { return strings.EqualFold(key, field) }) { // as the engine will read it
				delete(o, key)
			}
		}
	}
	return json.Marshal(list)
}

// stripIndex takes the annotations off the manifests of an OCI index: one of
// them is the name.
func stripIndex(text []byte) ([]byte, error) {
	var index map[string]json.RawMessage
	if err := json.Unmarshal(text, &index); err != nil {
		return nil, err
	}
	for key, value := range index {
		if !strings.EqualFold(key, "manifests") {
			continue
		}
		stripped, err := stripEach(value, "annotations")
		if err != nil {
			return nil, err
		}
		index[key] = stripped
	}
	return json.Marshal(index)
}
