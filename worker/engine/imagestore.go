package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"

	"shoal/internal/docker/pin"
)

// maxManifests bounds the memory that one archive can occupy. An image has up
// to two manifests per platform.
const maxManifests = 64

// Alias returns the name under which LoadAs keeps an image that has a different
// ID on this engine.
func Alias(id string) string {
	return pin.CopyTag(id)
}

// LoadAs loads an archive that must contain the image with this ID. Afterwards
// the engine has the image under the ID or under its Alias.
//
// An ID is the digest of the image's config in the classic image store, and of
// its manifest or index in the containerd store. The alias is set only if the
// digests prove that both IDs name the same image, so the sending node cannot
// substitute another one.
func (e *Engine) LoadAs(ctx context.Context, id string, archive io.Reader) error {
	seen := Manifests{}
	loaded, err := e.loadNameless(ctx, archive, seen)
	if err != nil {
		return err
	}
	if _, err := e.Image(ctx, id); !errdefs.IsNotFound(err) {
		return err
	}
	if loaded != "" && !seen.sameImage(id, loaded) {
		// Archives of engines before 25 have no manifest; this engine generated one.
		if err := e.readManifests(ctx, loaded, seen); err != nil {
			return err
		}
	}
	if loaded == "" || !seen.sameImage(id, loaded) {
		return fmt.Errorf("received image %q instead of %s: %w", loaded, id, errdefs.ErrInvalidArgument)
	}
	return e.Tag(ctx, loaded, Alias(id))
}

func (e *Engine) readManifests(ctx context.Context, id string, seen Manifests) error {
	archive, err := e.client().ImageSave(ctx, []string{id})
	if err != nil {
		return kind(err)
	}
	defer archive.Close()
	return WithoutNames(io.Discard, archive, seen)
}

// InRegistry returns nil if the registry has ref. It downloads no image.
func (e *Engine) InRegistry(ctx context.Context, ref, auth string) error {
	_, err := e.client().DistributionInspect(ctx, ref, auth)
	return kind(err)
}

type descriptor struct {
	Digest string `json:"digest"`
}

// manifest is an OCI image manifest, which has a config, or an index of manifests.
type manifest struct {
	Config    descriptor   `json:"config"`
	Manifests []descriptor `json:"manifests"`
}

// Manifests are keyed by the digest computed from their content.
type Manifests map[string]manifest

// record adds a file if it is a manifest, and returns a reader of the whole file.
func (m Manifests) record(file io.Reader, size int64) (io.Reader, error) {
	const maxBytes = 128 << 10 // several hundred layers
	if size > maxBytes || len(m) >= maxManifests {
		return file, nil
	}
	content, err := io.ReadAll(file)
	var found manifest
	// A document that claims to be both kinds is ambiguous and proves nothing.
	if json.Unmarshal(content, &found) == nil && (found.Config.Digest == "") != (len(found.Manifests) == 0) {
		m[digest.FromBytes(content).String()] = found
	}
	return bytes.NewReader(content), err
}

// sameImage reports whether the loaded ID names the wanted image in the other store.
func (m Manifests) sameImage(wanted, loaded string) bool {
	return m[loaded].Config.Digest == wanted || m[wanted].Config.Digest == loaded ||
		slices.ContainsFunc(m[wanted].Manifests, func(d descriptor) bool { return m[d.Digest].Config.Digest == loaded })
}
