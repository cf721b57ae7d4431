package prepare

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/internal/docker/pin"
)

// pin chooses the digest of a service.
func (t *tag) pin(s *stackspec.Service, options Images) (warning string, _ error) {
	own := t.named(s.Name)
	isUnchanged := own != nil && options.When != "always"
	if t.found == nil || isUnchanged {
		keepImage(s, cmp.Or(own, t.peer()))
		return "", nil
	}
	if database := t.database(s); database != nil && !options.Pull {
		keepImage(s, database)
		return t.describeHold(s.Name, digestOf(*database)), nil
	}
	if own != nil && t.found.IsCurrent(digestOf(*own)) {
		keepImage(s, own)
		return "", nil
	}
	if node := t.found.Unsupported[s.Name]; node != "" {
		return "", fmt.Errorf("the new image under the tag %s does not exist for the platform of node %s: %s", t.image, node, platformRemedy(own))
	}
	if peer := t.peer(); peer != nil {
		keepImage(s, peer)
		return "", nil
	}
	if t.found.Failure != nil {
		return t.withoutDigest(s, own, options.Pull)
	}
	return "", pin.Image(&s.TaskTemplate, func(string) (registry.DistributionInspect, error) { return t.found.DistributionInspect, nil })
}

// database returns the running database that a service is, perhaps under an earlier name, or nil.
func (t *tag) database(s *stackspec.Service) *swarm.ServiceSpec {
	isNew := t.named(s.Name) == nil
	return t.findRunning(func(running swarm.ServiceSpec) bool {
		isRenamed := isNew && !t.stays(running) && sharesData(s.ServiceSpec, running)
		isPinnedDatabase := slices.Contains(t.found.Databases, running.Name) && digestOf(running) != ""
		return isPinnedDatabase && (running.Name == s.Name || isRenamed)
	})
}

func sharesData(a, b swarm.ServiceSpec) bool {
	return slices.ContainsFunc(a.TaskTemplate.ContainerSpec.Mounts, func(own mount.Mount) bool {
		isSame := func(other mount.Mount) bool { return other.Source == own.Source && other.Target == own.Target }
		return own.Source != "" && !own.ReadOnly && slices.ContainsFunc(b.TaskTemplate.ContainerSpec.Mounts, isSame)
	})
}

// restartIfOutdated replaces the tasks of a service if a new image was loaded under its name, as a moved tag would.
func (t *tag) restartIfOutdated(s *stackspec.Service, own *swarm.ServiceSpec, pull bool) (warning string) {
	if !slices.Contains(t.found.Outdated, s.Name) {
		return ""
	}
	if slices.Contains(t.found.Databases, s.Name) && !pull {
		return fmt.Sprintf("service %s is a database and keeps running, although a new image %s was loaded; "+
			"give that image another tag to get a snapshot first, or pass --pull to restart without one", s.Name, t.image)
	}
	s.TaskTemplate.ForceUpdate = own.TaskTemplate.ForceUpdate + 1
	return ""
}

// describeHold returns "" if a database misses nothing by keeping its digest.
func (t *tag) describeHold(service, digest string) string {
	kept := "service " + service + " is a database and keeps its image"
	switch {
	case t.found.IsCurrent(digest):
		return ""
	case t.found.Failure != nil:
		return fmt.Sprintf("%s; what the tag %s has now cannot be deployed: %v", kept, t.image, t.found.Failure)
	}
	return fmt.Sprintf("%s, although the tag %s has a newer one; to restart it with that, pass --pull", kept, t.image)
}

// withoutDigest handles a failed lookup. The nodes resolve the tag only if nothing says that it has moved or may have.
func (t *tag) withoutDigest(s *stackspec.Service, own *swarm.ServiceSpec, pull bool) (warning string, _ error) {
	failure := t.found.Failure
	runsDigest := own != nil && digestOf(*own) != ""
	isInRegistry := t.found.Descriptor.Digest != "" && !t.hasDigest()
	switch {
	case failure.Kind == imagespec.NoPlatform:
		return "", fmt.Errorf("image %s cannot run here, because %w: %s", t.image, failure, platformRemedy(own))
	case runsDigest && t.hasDigest():
	case runsDigest && isInRegistry:
		return "", fmt.Errorf("the tag of image %s has moved, but its new image cannot be read: %w; %s, %s", t.image, failure, t.remedy(), keepAdvice)
	case runsDigest && failure.Kind == imagespec.RefusedLogin:
		return "", fmt.Errorf("the registry refuses the login for image %s; %s, %s", t.image, t.remedy(), keepAdvice)
	case runsDigest:
		return "", fmt.Errorf("cannot check whether the tag of image %s has moved: %w; %s, %s", t.image, failure, t.remedy(), keepAdvice)
	case isInRegistry:
		return "", fmt.Errorf("image %s cannot be read: %w; %s, or pass --resolve-image never to let each node resolve the tag", t.image, failure, t.remedy())
	}
	if own != nil { // no registry has ever had it
		keepImage(s, own)
		return t.restartIfOutdated(s, own, pull), nil
	}
	setImage(s, t.image)
	warning = pin.Warning(t.image)
	if failure.Kind == imagespec.RateLimited {
		warning += fmt.Sprintf("Cause: %v; %s.\n", failure, t.remedy())
	}
	return warning, nil
}

const keepAdvice = "or pass --resolve-image changed to keep the running images"

func (t *tag) remedy() string {
	login := "'shoal registry login " + imagespec.RegistryOf(t.image) + "'"
	switch t.found.Failure.Kind {
	case imagespec.RateLimited:
		return "try again later, or raise the limit with " + login
	case imagespec.RefusedLogin:
		return "renew it with " + login + ", or with 'docker login' if you use --with-registry-auth"
	case imagespec.Denied:
		return "check with 'shoal registry ls' that a working login covers this stack"
	default:
		return "try again when the registry responds"
	}
}

func platformRemedy(own *swarm.ServiceSpec) string {
	if own == nil {
		return "set image to one that exists for your nodes, or pass --resolve-image never to deploy it anyway"
	}
	return "try again when the registry has all platforms, " + keepAdvice
}

// keepImage gives a service the image of a running one, with its platforms. running may be nil.
func keepImage(s *stackspec.Service, running *swarm.ServiceSpec) {
	if running == nil {
		return
	}
	setImage(s, running.TaskTemplate.ContainerSpec.Image)
	if p := running.TaskTemplate.Placement; p != nil {
		pin.SetPlatforms(&s.TaskTemplate, p.Platforms)
	}
}

// setImage does not change a shared container.
func setImage(s *stackspec.Service, image string) {
	container := *s.TaskTemplate.ContainerSpec
	container.Image = image
	s.TaskTemplate.ContainerSpec = &container
}
