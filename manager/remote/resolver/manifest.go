package resolver

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/internal/docker/platform"
)

const (
	// maxManifests and maxCachedImages bound the memory of the cache to a few megabytes.
	maxManifests    = 1024
	maxCachedImages = 64
)

// manifest lists the images under a digest. It is empty if their platforms are unknown.
type manifest []platformImage

type platformImage struct {
	platform ocispec.Platform
	digest   digest.Digest
}

func (m manifest) platforms() (platforms []ocispec.Platform) {
	for _, image := range m {
		platforms = append(platforms, image.platform)
	}
	return platforms
}

// imagesFor returns the sorted digests of the images for some platforms. Nodes report no variant, so all variants count.
func (m manifest) imagesFor(platforms []swarm.Platform) (digests []digest.Digest) {
	for _, image := range m {
		isFor := func(p swarm.Platform) bool {
			return p.OS == image.platform.OS && platform.Architecture(p.Architecture) == platform.Architecture(image.platform.Architecture)
		}
		if slices.ContainsFunc(platforms, isFor) {
			digests = append(digests, image.digest)
		}
	}
	slices.Sort(digests)
	return digests
}

// manifest downloads a digest once. The caller has shown with a HEAD request that it may read the repository.
func (r *Resolver) manifest(ctx context.Context, repo *repository, d digest.Digest) (manifest, error) {
	key := repo.name.Name() + "@" + d.String()
	r.mu.Lock()
	m, isCached := r.manifests[key]
	r.mu.Unlock()
	if isCached {
		return m, nil
	}
	m, err := readManifest(ctx, repo, d)
	if err != nil || len(m) > maxCachedImages {
		return m, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for other := range r.manifests {
		if len(r.manifests) < maxManifests {
			break
		}
		delete(r.manifests, other)
	}
	r.manifests[key] = m
	return m, nil
}

// readManifest finds the same platforms as the engine: those of an index, or that of a single image in Docker's format.
func readManifest(ctx context.Context, repo *repository, d digest.Digest) (m manifest, _ error) {
	var content struct {
		MediaType string
		Manifests []ocispec.Descriptor
		Config    ocispec.Descriptor
	}
	if err := readJSON(ctx, repo, "manifests", d, &content); err != nil {
		return nil, err
	}
	for _, image := range content.Manifests {
		if image.Platform != nil {
			m = append(m, platformImage{*image.Platform, image.Digest})
		}
	}
	if content.MediaType != dockerManifest {
		return m, nil
	}
	var own ocispec.Platform
	if err := readJSON(ctx, repo, "blobs", content.Config.Digest, &own); err != nil {
		return nil, err
	}
	if own.OS == "" && own.Architecture == "" {
		return nil, nil
	}
	return manifest{{own, d}}, nil
}

func readJSON(ctx context.Context, repo *repository, collection string, d digest.Digest, into any) error {
	body, err := repo.get(ctx, collection, d)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("decode %s: %w", d, err)
	}
	return nil
}
