package imagebuild

import (
	"context"
	"regexp"

	"shoal/api/imagespec"
	"shoal/internal/docker/pin"
)

var classicTriggers = regexp.MustCompile(`(?m)^# Executing \d+ build trigger`)

// foreignGuard stops a build that asks for an image of another stack. The manager has checked the Dockerfile, but
// only the builder sees the ONBUILD instructions of its bases. BuildKit reports all images before it runs a step.
type foreignGuard struct {
	foreign []imagespec.StackImage
	stop    context.CancelFunc

	checked int // of the lookups
	refusal *imagespec.BuildFailure
}

// read takes all lookups of BuildKit so far, and the next output of the classic builder.
func (g *foreignGuard) read(lookups []string, classicOutput string) {
	for _, name := range lookups[g.checked:] {
		name = pin.WithTag(name)
		for _, image := range g.foreign {
			if image.Matches(name) {
				g.refuse(image.Refusal(name))
			}
		}
	}
	g.checked = len(lookups)
	if len(g.foreign) > 0 && classicTriggers.MatchString(classicOutput) {
		g.refuse("the classic builder does not report whether the ONBUILD instructions of a base image read an image of another stack: " +
			"unset DOCKER_BUILDKIT to use BuildKit")
	}
}

func (g *foreignGuard) refuse(message string) {
	g.refusal = &imagespec.BuildFailure{Message: message}
	g.stop()
}
