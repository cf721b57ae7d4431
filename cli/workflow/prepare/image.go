package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
)

// lookupTimeout has room for a manager that tries a mirror, the registry and then its engine.
const lookupTimeout = 30 * time.Second

// Images says how the tags of a stack are resolved.
type Images struct {
	// When a registry is asked: "always", "changed" or "never".
	When string
	// Pull makes databases follow their tags too.
	Pull bool
	// Built has the names that no registry is asked for.
	Built map[string]bool
	// Running has the specs whose images may be kept. The last of a name counts.
	Running []swarm.ServiceSpec
	// Auth, if set, returns the credentials that the nodes get for an image.
	Auth func(image string) (string, error)
}

// Resolve pins the images of spec. It asks once for each tag.
func (i Images) Resolve(ctx context.Context, api *client.Client, stack string, spec *stackspec.Spec) (warnings []string, _ error) {
	tags, err := i.tagsOf(spec)
	if err != nil {
		return nil, err
	}
	var all sync.WaitGroup
	for _, t := range tags {
		if t.needsLookup(i.When) {
			all.Go(func() { t.lookUp(ctx, api, stack) })
		}
	}
	all.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	for _, t := range tags {
		for _, s := range t.services {
			warning, err := t.pin(s, i)
			if err != nil {
				return nil, fmt.Errorf("service %s: %w", s.Name, err)
			}
			if warning != "" && !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings, nil
}

// tag is an image as the files name it, with the services that use it.
type tag struct {
	image    string
	services []*stackspec.Service
	// running are the services that have the image now, at any digest.
	running []swarm.ServiceSpec
	// found is nil if no registry was asked.
	found *imagespec.Resolution
}

// tagsOf groups the services whose images come from registries, and gives them their credentials.
func (i Images) tagsOf(spec *stackspec.Spec) (tags []*tag, err error) {
	for n := range spec.Services {
		s := &spec.Services[n]
		c := s.TaskTemplate.ContainerSpec
		hasImageID := s.Run != nil && s.Run.ImageID != ""
		if c == nil || i.Built[c.Image] || hasImageID {
			continue
		}
		if i.Auth != nil {
			if s.RegistryAuth, err = i.Auth(c.Image); err != nil {
				return nil, fmt.Errorf("service %s: %w", s.Name, err)
			}
		}
		image := pin.WithTag(c.Image)
		at := slices.IndexFunc(tags, func(t *tag) bool { return t.image == image })
		if at < 0 {
			at = len(tags)
			tags = append(tags, &tag{image: image, running: i.runningWith(image)})
		}
		tags[at].services = append(tags[at].services, s)
	}
	return tags, nil
}

func (i Images) runningWith(image string) (specs []swarm.ServiceSpec) {
	for _, s := range i.Running {
		specs = slices.DeleteFunc(specs, func(earlier swarm.ServiceSpec) bool { return earlier.Name == s.Name })
		if c := s.TaskTemplate.ContainerSpec; c != nil && pin.SameImage(c.Image, image) {
			specs = append(specs, s)
		}
	}
	return specs
}

func digestOf(s swarm.ServiceSpec) string {
	_, digest, _ := strings.Cut(s.TaskTemplate.ContainerSpec.Image, "@")
	return digest
}

func (t *tag) hasDigest() bool { return strings.Contains(t.image, "@") }

// findRunning returns the first running service that matches, or nil.
func (t *tag) findRunning(matches func(swarm.ServiceSpec) bool) *swarm.ServiceSpec {
	if i := slices.IndexFunc(t.running, matches); i >= 0 {
		return &t.running[i]
	}
	return nil
}

func (t *tag) named(name string) *swarm.ServiceSpec {
	return t.findRunning(func(s swarm.ServiceSpec) bool { return s.Name == name })
}

// stays reports whether a running service is in the files with this tag.
func (t *tag) stays(running swarm.ServiceSpec) bool {
	return slices.ContainsFunc(t.services, func(s *stackspec.Service) bool { return s.Name == running.Name })
}

// peer returns a service whose digest one that begins to use the tag can share, or nil.
func (t *tag) peer() *swarm.ServiceSpec {
	if t.found == nil {
		return t.findRunning(func(s swarm.ServiceSpec) bool { return digestOf(s) != "" && t.stays(s) })
	}
	return t.findRunning(func(s swarm.ServiceSpec) bool { return t.found.IsCurrent(digestOf(s)) })
}

func (t *tag) needsLookup(when string) bool {
	_, errName := reference.ParseNormalizedNamed(t.image) // the manager refuses it, unless it is an ID
	isID := strings.HasPrefix(t.image, "sha256:")
	if errName != nil || isID || when == "never" {
		return false
	}
	if when == "always" && !t.hasDigest() {
		return true
	}
	isNew := func(s *stackspec.Service) bool { return t.named(s.Name) == nil }
	return slices.ContainsFunc(t.services, isNew) && t.peer() == nil
}

func (t *tag) lookUp(ctx context.Context, api *client.Client, stack string) {
	var auth string
	for _, s := range t.services {
		auth = cmp.Or(auth, s.RegistryAuth)
	}
	var digests []string
	for _, s := range t.running {
		if digest := digestOf(s); digest != "" && !slices.Contains(digests, digest) {
			digests = append(digests, digest)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := api.ResolveImage(ctx, stack, t.image, auth, digests)
	if err != nil {
		found = imagespec.Resolution{Failure: &imagespec.Failure{Kind: kindOf(err), Message: err.Error()}}
	}
	t.found = &found
}

// kindOf classifies the error of a manager before 2.0, which passes on that of its engine.
func kindOf(err error) imagespec.FailureKind {
	switch {
	case apierr.ReasonOf(err) == apierr.RefusedLogin:
		return imagespec.RefusedLogin
	case pin.IsDenied(err):
		return imagespec.Denied
	}
	return ""
}
