package imagebuild

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/opencontainers/go-digest"

	"shoal/api/imagespec"
	"shoal/internal/docker/pin"
)

// choice is the image that a build uses for a tag.
type choice struct {
	digest digest.Digest // empty: the builder looks the tag up
	// isLocal means that the image was built or loaded on the engine. Its next version applies without a pull.
	isLocal bool
}

// pinBases writes the digests of the base images into the job's Dockerfile. Stacks share the tags of an engine, so those
// cannot select them; and with the containerd image store, the Engine API has BuildKit prefer the registry's tag.
func (j *job) pinBases(ctx context.Context) error {
	predefined, err := j.platformVariables(ctx)
	if err != nil {
		return err
	}
	references, hasUnknown := referencesOf(string(j.dockerfile), j.options.Args, predefined)
	digests := map[string]digest.Digest{}
	for _, ref := range references {
		chosen, err := j.choose(ctx, ref.tagged)
		if err != nil {
			return err
		}
		digests[ref.tagged] = chosen.digest
	}
	if pinned := withDigests(j.dockerfile, references, digests); !bytes.Equal(pinned, j.dockerfile) {
		j.files = j.files.withDockerfile(pinned)
	}
	j.written = digests
	j.namesAllBases = j.files != nil && !hasUnknown
	if j.namesAllBases {
		return nil
	}
	for _, current := range j.options.CurrentBases {
		if tagged, _, _ := strings.Cut(current, "@"); digests[tagged] == "" {
			if err := j.restoreTag(ctx, tagged); err != nil {
				return err
			}
		}
	}
	return nil
}

// platformVariables returns those that BuildKit predefines.
func (j *job) platformVariables(ctx context.Context) (map[string]string, error) {
	if !bytes.Contains(j.dockerfile, []byte("ARCH")) {
		return predefinedVariables("", ""), nil
	}
	engine, err := j.Client.ServerVersion(ctx)
	return predefinedVariables(engine.Arch, j.options.Platform), err
}

func predefinedVariables(architecture, platform string) map[string]string {
	variables := map[string]string{
		"BUILDOS": "linux", "BUILDARCH": architecture, "BUILDPLATFORM": unknown, "BUILDVARIANT": unknown,
		"TARGETOS": "linux", "TARGETARCH": architecture, "TARGETPLATFORM": unknown, "TARGETVARIANT": unknown, "TARGETSTAGE": unknown,
	}
	if parts := strings.Split(platform, "/"); len(parts) > 1 {
		variables["TARGETARCH"] = parts[1]
	}
	return variables
}

// choose prefers an image that was built or loaded on the engine, then the base of the running image, then the engine's copy.
func (j *job) choose(ctx context.Context, tagged string) (choice, error) {
	if chosen, isKnown := j.choices[tagged]; isKnown {
		return chosen, nil
	}
	if j.options.Pull {
		return choice{digest: j.currentDigest(tagged)}, nil
	}
	local, err := j.Client.ImageInspect(ctx, tagged)
	if err != nil && !errdefs.IsNotFound(err) {
		return choice{}, err
	}
	chosen := choice{digest: j.currentDigest(tagged)}
	digests := repoDigests(local, tagged)
	switch {
	case err != nil, slices.Contains(digests, chosen.digest):
	case len(digests) == 0:
		chosen = choice{isLocal: true}
	case digests[0].String() == local.ID && j.wasNotPulled(ctx, tagged, digests[0]):
		chosen = choice{digest: digests[0], isLocal: true}
	case chosen.digest == "":
		chosen.digest = digests[0]
	}
	j.choices[tagged] = chosen
	return chosen, nil
}

// currentDigest returns "" for a tag that is no base of the running image.
func (j *job) currentDigest(tagged string) digest.Digest {
	for _, current := range j.options.CurrentBases {
		if found, matches := strings.CutPrefix(current, tagged+"@"); matches && digest.Digest(found).Validate() == nil {
			return digest.Digest(found)
		}
	}
	return ""
}

// repoDigests returns those of an image in the repository of a tag.
func repoDigests(local image.InspectResponse, tagged string) (digests []digest.Digest) {
	for _, ref := range local.RepoDigests {
		if repository, found, _ := strings.Cut(ref, "@"); strings.HasPrefix(tagged, repository+":") {
			digests = append(digests, digest.Digest(found))
		}
	}
	return digests
}

// wasNotPulled asks the registry about an image of the containerd image store, which lists the ID as a digest of each name.
// While the running image has a base from that registry, neither an outage nor a deleted old version makes an image local.
func (j *job) wasNotPulled(ctx context.Context, tagged string, id digest.Digest) bool {
	if current := j.currentDigest(tagged); current != "" {
		err := j.lookUp(ctx, tagged+"@"+current.String())
		isDenied := errdefs.IsUnauthorized(err) || errdefs.IsPermissionDenied(err)
		isAbsentFromHub := isDenied && imagespec.RegistryOf(tagged) == "docker.io" // it denies access to unknown names
		if !errdefs.IsNotFound(err) && !isAbsentFromHub {
			return false
		}
	}
	return j.lookUp(ctx, tagged+"@"+id.String()) != nil
}

func (j *job) lookUp(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, pin.Timeout)
	defer cancel()
	_, err := j.Client.DistributionInspect(ctx, name, j.registryAuth(name))
	return err
}

// restoreTag gives the engine's tag the base of the running image, for a Dockerfile that cannot be given the digest.
func (j *job) restoreTag(ctx context.Context, tagged string) error {
	chosen, err := j.choose(ctx, tagged)
	if err != nil || chosen.isLocal || chosen.digest == "" {
		return err
	}
	pinned := tagged + "@" + chosen.digest.String()
	if _, err := j.Client.ImageInspect(ctx, pinned); err != nil {
		if err := j.pull(ctx, pinned); err != nil {
			j.Step(err.Error()) // the Dockerfile may no longer need it; checkBases decides
			return nil
		}
	}
	return j.Client.ImageTag(ctx, pinned, tagged)
}

// checkBases refuses an image for which the builder has taken another version of a base than the running image has.
func (j *job) checkBases(bases []string) error {
	for _, base := range bases {
		tagged, _, _ := strings.Cut(base, "@")
		isNew := j.currentDigest(tagged) != "" && !slices.Contains(j.options.CurrentBases, base)
		if isNew {
			return &imagespec.BuildFailure{Message: fmt.Sprintf("the engine has built on another version of %s than the running image has: "+
				"deploy with --pull to accept it, or write %[1]s@%s in the Dockerfile", tagged, j.currentDigest(tagged))}
		}
	}
	return nil
}
