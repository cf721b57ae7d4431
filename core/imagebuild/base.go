package imagebuild

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/pkg/jsonmessage"
	"github.com/opencontainers/go-digest"

	"shoal/internal/docker/pin"
)

var (
	classicFrom  = regexp.MustCompile(`(?i)^Step \d+/\d+ : FROM\s+(?:--\S+\s+)*(\S+)`)
	classicImage = regexp.MustCompile(`^ ---> ([0-9a-f]{12})$`)
	buildKitFrom = regexp.MustCompile(`^(?:\[[^\]]*\] )?FROM (\S+)$`)
)

// base is an image that a stage has started from.
type base struct {
	// name is as the builder reports it. BuildKit adds a digest, and the classic builder leaves variables in it.
	name string
	id   string // only from the classic builder
}

// baseReader finds the bases in the output of a build, which unlike the Dockerfile has only the stages that were built.
type baseReader struct {
	found    []base
	awaitsID bool
	pulled   []string // the digests that registries have reported
}

func (r *baseReader) readStatus(m jsonmessage.JSONMessage) {
	if found, isDigest := strings.CutPrefix(m.Status, "Digest: "); isDigest {
		r.pulled = append(r.pulled, found)
	}
}

func (r *baseReader) read(buildKitSteps, classicLines []string) {
	for _, step := range buildKitSteps {
		if match := buildKitFrom.FindStringSubmatch(step); match != nil {
			r.found = append(r.found, base{name: match[1]})
		}
	}
	for _, line := range classicLines {
		from := classicFrom.FindStringSubmatch(line)
		image := classicImage.FindStringSubmatch(line)
		switch {
		case from != nil:
			r.found = append(r.found, base{name: from[1]})
			r.awaitsID = true
		case image != nil && r.awaitsID:
			r.found[len(r.found)-1].id = image[1]
			r.awaitsID = false
		case strings.HasPrefix(line, "Step "): // FROM scratch has no ID
			r.awaitsID = false
		}
	}
}

// pinnedBases returns the bases whose tags can move: those from a registry that the Dockerfile does not pin.
func (j *job) pinnedBases(ctx context.Context) (pinned []string) {
	for _, b := range j.bases.found {
		tagged, found := j.resolve(ctx, b)
		if !j.isOwn(tagged, found) {
			continue
		}
		isPinnedByUser := bytes.Contains(j.dockerfile, []byte(found))
		if found != "" && !isPinnedByUser && !j.isLocal(ctx, tagged) {
			pinned = append(pinned, tagged+"@"+found.String())
		}
	}
	slices.Sort(pinned)
	return slices.Compact(pinned)
}

// isOwn is false for a base of a concurrent build, whose steps BuildKit reports to both if they have the same layers.
func (j *job) isOwn(tagged string, found digest.Digest) bool {
	written, isNamed := j.written[tagged]
	if !isNamed {
		return !j.namesAllBases
	}
	return written == "" || written == found
}

// isLocal reports whether the build has used an image that was built or loaded on the engine.
func (j *job) isLocal(ctx context.Context, tagged string) bool {
	chosen, err := j.choose(ctx, tagged)
	return err == nil && chosen.isLocal
}

// resolve returns no digest for an earlier stage, or for an image that was not pulled.
func (j *job) resolve(ctx context.Context, b base) (tagged string, _ digest.Digest) {
	name, found, isResolved := strings.Cut(b.name, "@")
	tagged = pin.WithTag(name)
	if isResolved {
		return tagged, digest.Digest(found)
	}
	local, err := j.Client.ImageInspect(ctx, cmp.Or(b.id, name))
	if err != nil {
		return "", ""
	}
	if strings.Contains(name, "$") {
		tagged = expand(name, local.RepoTags)
	}
	digests := repoDigests(local, tagged)
	// An image has several digests if its tag has moved only for other platforms.
	for _, ref := range slices.Concat(j.bases.pulled, j.options.CurrentBases, local.RepoDigests) {
		if found := digest.Digest(ref[strings.LastIndex(ref, "@")+1:]); slices.Contains(digests, found) {
			return tagged, found
		}
	}
	return "", ""
}

var variable = regexp.MustCompile(`\$(\{[^}]*\}|\w+)`)

// expand returns the tag of an image that a name with variables stands for, or "".
func expand(name string, tags []string) string {
	literals := variable.Split(name, -1)
	for _, tag := range tags {
		lacks := func(literal string) bool { return !strings.Contains(tag, literal) }
		if !slices.ContainsFunc(literals, lacks) && !strings.Contains(tag, ":shoal-") && !strings.HasPrefix(tag, "shoal.invalid/") {
			return tag
		}
	}
	return ""
}
