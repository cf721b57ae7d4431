package enginetest

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"

	"shoal/api/runspec"
	"shoal/worker/engine"
)

// Save writes an image as an engine does, small as it is.
func (f *Fake) Save(w io.Writer, id string) error {
	f.mu.Lock()
	img, err := f.image(id)
	f.mu.Unlock()
	if err != nil {
		return err
	}
	config := strings.TrimPrefix(img.ID, "sha256:") + ".json"
	manifest, err := json.Marshal([]map[string]any{{"Config": config, "RepoTags": []string{"stolen:latest"}, "Layers": []string{}}})
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	for name, text := range map[string]string{config: img.Platform, "manifest.json": string(manifest)} {
		if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(text))}); err != nil {
			return err
		}
		if _, err := io.WriteString(out, text); err != nil {
			return err
		}
	}
	return out.Close()
}

// Load is Engine.Load.
func (f *Fake) Load(ctx context.Context, archive io.Reader) error {
	if err := f.begin(ctx, "Load"); err != nil {
		return err
	}
	var nameless bytes.Buffer
	if err := engine.WithoutNames(&nameless, archive, engine.Manifests{}); err != nil {
		return err
	}
	files := map[string][]byte{}
	for in := tar.NewReader(&nameless); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if files[header.Name], err = io.ReadAll(in); err != nil {
			return err
		}
	}
	var manifest []struct {
		Config   string   `json:"Config"`
		RepoTags []string `json:"RepoTags"`
	}
	if err := json.Unmarshal(files["manifest.json"], &manifest); err != nil {
		return fmt.Errorf("%w: %w", errdefs.ErrUnknown, err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range manifest {
		img := engine.Image{ID: "sha256:" + strings.TrimSuffix(m.Config, ".json"), Platform: string(files[m.Config])}
		f.images[img.ID] = img
		for _, ref := range m.RepoTags {
			f.images[full(ref)] = img
		}
	}
	return nil
}

// LoadAs is Engine.LoadAs, for an archive from the classic image store.
func (f *Fake) LoadAs(ctx context.Context, id string, archive io.Reader) error {
	if err := f.Load(ctx, archive); err != nil {
		return err
	}
	if f.ContainerdStore {
		f.Prune(id)
		f.Build(engine.Alias(id))
	}
	return nil
}

// InRegistry is Engine.InRegistry, for the digest of any image that Publish created.
func (f *Fake) InRegistry(ctx context.Context, ref, _ string) error {
	if err := f.begin(ctx, "InRegistry"); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.registry[full(ref)]; !ok {
		return fmt.Errorf("manifest unknown: %w", errdefs.ErrNotFound)
	}
	return nil
}

// withDigest replaces the tag or digest of a valid reference.
func withDigest(ref, digest string) string {
	named, _ := reference.ParseNormalizedNamed(ref)
	return reference.FamiliarName(named) + "@" + digest
}

// Tag is Engine.Tag.
func (f *Fake) Tag(ctx context.Context, id, ref string) error {
	if err := f.begin(ctx, "Tag"); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	img, err := f.image(id)
	if err != nil {
		return err
	}
	f.images[full(ref)] = img
	f.images[img.ID] = img
	return nil
}

// Build makes an image under this name, another one than it had, and returns its
// id.
func (f *Fake) Build(ref string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	img := engine.Image{ID: "sha256:" + randomHex(), Platform: fakePlatform}
	if f.ContainerdStore {
		img.Digests = []string{withDigest(ref, img.ID)}
	}
	f.images[full(ref)], f.images[img.ID] = img, img
	return img.ID
}

// Prune removes an image and all of its names.
func (f *Fake) Prune(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for ref, img := range f.images {
		if img.ID == id {
			delete(f.images, ref)
		}
	}
}

// ImportPauseImage is Engine.ImportPauseImage.
func (f *Fake) ImportPauseImage(context.Context) error {
	f.Build(engine.PauseImage)
	return nil
}

// ProvideSelfImage is Engine.ProvideSelfImage.
func (f *Fake) ProvideSelfImage(context.Context) error {
	f.Build(runspec.SelfImageName)
	return nil
}
