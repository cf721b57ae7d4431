// Package build makes images on a Docker Engine, as the build sections of a
// compose file say, and has the services of a stack run them: from the registry
// that their name says, or, without one, by their id, which the cluster carries
// to the nodes that need it.
package build

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/imagebuild"
	"shoal/internal/docker/pin"
)

// Image is one image to build: a build section with its paths made absolute
// and its variables filled in.
type Image struct {
	// Service is the key of the service in the file, for messages.
	Service string
	// Name is the reference that the image gets, and the one that the service's
	// ContainerSpec.Image says: the file's image, or STACK-SERVICE.
	Name string
	Tags []string // further references

	Context    string // a directory, or the URL of what the engine fetches itself
	Dockerfile string // below Context, or anywhere; "": Dockerfile
	Inline     string // the text of a Dockerfile, instead of one

	Args       map[string]*string // nil: no value
	Target     string
	Labels     map[string]string
	Network    string
	ShmSize    int64 // bytes
	ExtraHosts []string
	Ulimits    []*container.Ulimit
	CacheFrom  []string
	Platform   string // OS[/ARCH[/VARIANT]]
	Isolation  string
	Pull       bool // ask registries for newer base images
	NoCache    bool
	Secrets    map[string][]byte // by the ID in RUN --mount=type=secret

	// CurrentBases and PullOnly are the options of those names in imagespec.
	CurrentBases []string
	PullOnly     string
	// builtBases are the images of the same deploy that its Dockerfile names, as NAME:TAG.
	builtBases []string
}

// Builder builds images on one engine. Without Upload or Send, it must be that of a node of
// the cluster, from which other nodes fetch them.
type Builder struct {
	Client *client.Client // required
	// Login returns the user's credentials for the registry of a base image. It may be nil.
	Login func(registry string) registry.AuthConfig
	// PushAuth returns the X-Registry-Auth value for the registry of an image.
	PushAuth func(image string) (string, error) // required
	Progress io.Writer                          // required
	// BuildKit is the option of that name in imagespec.
	BuildKit *bool
	// Upload stores an image that names no registry in the cluster.
	Upload func(ctx context.Context, name string, open func() (io.ReadCloser, error)) (stackspec.UploadedImage, error)
	// Send is used instead of Upload. It gets the image's ID and layers, and reports its own progress.
	Send func(ctx context.Context, service string, offer stackspec.ImageOffer, open func() (io.ReadCloser, error)) (stackspec.UploadedImage, error)
	// Built is told of each image, with its name and ID on the engine. It may be nil.
	Built func(ctx context.Context, name, id string)
	// Cluster, if it is set, has a node of the cluster run the builds. Client, Upload, Send and Built are then unused.
	Cluster *Cluster
}

// built is what has become of an image.
type built struct {
	ref      string // what services say from now on
	id       string // of one that has no registry
	platform swarm.Platform
	// inputs and bases are the values of their labels in imagespec.
	inputs, bases string
}

// Run builds images one after the other and pushes those that name a registry.
// Then the services of spec that name one of them run exactly what was built.
func (b Builder) Run(ctx context.Context, images []Image, spec *stackspec.Spec) error {
	images, err := distinct(images)
	if err != nil {
		return err
	}
	images = basesFirst(images)
	releaseBuiltBases(images)
	done := map[string]built{}
	buildGroup := b.buildGroup
	if b.Cluster != nil {
		buildGroup = b.buildInCluster
	}
	for _, group := range groupByContent(images) {
		if err := buildGroup(ctx, group, done); err != nil {
			return fmt.Errorf("build of service %s: %w", group[0].Service, err)
		}
	}
	for i := range spec.Services {
		use(&spec.Services[i], done)
	}
	return nil
}

// Options returns those of a build, without its files and credentials.
func (i Image) Options() imagespec.BuildOptions {
	options := imagespec.BuildOptions{
		Tags: append([]string{i.Name}, i.Tags...), Args: i.Args, Target: i.Target, Labels: i.Labels, Network: i.Network,
		ShmSize: i.ShmSize, ExtraHosts: i.ExtraHosts, Ulimits: i.Ulimits, CacheFrom: i.CacheFrom, Platform: i.Platform,
		Isolation: i.Isolation, Pull: i.Pull, NoCache: i.NoCache, Secrets: i.Secrets, CurrentBases: i.CurrentBases, PullOnly: i.PullOnly,
	}
	if i.Pull {
		options.BuiltBases = i.builtBases
	}
	if imagebuild.IsRemote(i.Context) {
		options.RemoteContext = i.Context
		options.RemoteDockerfile = i.Dockerfile
	}
	return options
}

// open returns nil for a remote context.
func (i Image) open() (files imagebuild.Context, err error) {
	switch {
	case !imagebuild.IsRemote(i.Context):
		files, err = imagebuild.Open(i.Context, i.Dockerfile, i.Inline)
	case i.Inline != "":
		err = fmt.Errorf("dockerfile_inline requires a local build context, but %s is remote", i.Context)
	}
	return files, err
}

func namesOf(group []Image) (names []string) {
	for _, i := range group {
		names = append(names, i.Name)
	}
	return names
}

// optionsOf returns the options that build one image with all names of a group.
func (b Builder) optionsOf(group []Image) imagespec.BuildOptions {
	options := group[0].Options()
	options.Credentials = b.credentialsFor(group[0])
	options.BuildKit = b.BuildKit
	for _, i := range group[1:] {
		options.Tags = append(options.Tags, i.Options().Tags...)
		options.CurrentBases = slices.Concat(options.CurrentBases, i.CurrentBases)
	}
	options.CurrentBases = slices.Compact(slices.Sorted(slices.Values(options.CurrentBases)))
	return options
}

func (b Builder) engine(service string) imagebuild.Engine {
	return imagebuild.Engine{Client: b.Client, Step: func(step string) { fmt.Fprintf(b.Progress, "%s: %s\n", service, step) }}
}

// buildGroup builds the image of a group on the engine, and adds its names to done.
func (b Builder) buildGroup(ctx context.Context, group []Image, done map[string]built) error {
	first := group[0]
	fmt.Fprintf(b.Progress, "%s: building image %s\n", first.Service, strings.Join(namesOf(group), ", "))
	files, err := first.open()
	if err != nil {
		return err
	}
	image, err := b.engine(first.Service).Build(ctx, b.optionsOf(group), files)
	if err != nil {
		return err
	}
	for _, i := range group {
		if done[i.Name], err = b.publish(ctx, i, image); err != nil {
			return err
		}
	}
	return nil
}

// publish makes a built image available to the cluster under the names of i.
func (b Builder) publish(ctx context.Context, i Image, image imagebuild.Built) (built, error) {
	if b.Built != nil {
		b.Built(ctx, i.Name, image.ID)
	}
	result := built{ref: i.Name, id: image.ID, platform: image.Platform, bases: strings.Join(image.Bases, ",")}
	pushes, err := b.pushesOf(i.Options().Tags)
	if err != nil {
		return built{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(pushes)) {
		pushed, err := b.engine(i.Service).Push(ctx, name, pushes[name])
		if err != nil {
			return built{}, err
		}
		if name == i.Name {
			result.ref, result.id = pushed, ""
		}
	}
	uploads := b.Upload != nil || b.Send != nil
	if result.id == "" || !uploads {
		return result, nil
	}
	uploaded, err := b.upload(ctx, i.Service, stackspec.ImageOffer{Name: i.Name, ID: image.ID, Layers: image.Layers})
	if err != nil {
		return built{}, fmt.Errorf("upload %s: %w", i.Name, err)
	}
	result.ref, result.id = uploaded.Name, uploaded.ID
	return result, nil
}

// pushesOf returns the credentials for each name that has a registry.
func (b Builder) pushesOf(names []string) (pushes map[string]string, err error) {
	pushes = map[string]string{}
	for _, name := range names {
		if !namesRegistry(name) {
			continue
		}
		if pushes[name], err = b.PushAuth(name); err != nil {
			return nil, fmt.Errorf("push %s: %w", name, err)
		}
	}
	return pushes, nil
}

func (b Builder) upload(ctx context.Context, service string, offer stackspec.ImageOffer) (stackspec.UploadedImage, error) {
	open := func() (io.ReadCloser, error) { return b.Client.ImageSave(ctx, []string{offer.ID}) }
	if b.Send != nil {
		return b.Send(ctx, service, offer, open)
	}
	fmt.Fprintf(b.Progress, "%s: uploading image %s\n", service, offer.Name)
	return b.Upload(ctx, offer.Name, open)
}

// namesRegistry reports whether the first part of a reference is a host: a name
// without one stays in the cluster, although docker would take it for one of
// Docker Hub.
func namesRegistry(ref string) bool {
	host, _, found := strings.Cut(ref, "/")
	return found && (strings.ContainsAny(host, ".:") || host == "localhost")
}

// SetImage changes the image of a service. Init containers and sidecars share that image by
// its name and tag, so they follow if those change.
func SetImage(s *stackspec.Service, image string) {
	old := pin.WithTag(s.TaskTemplate.ContainerSpec.Image)
	s.TaskTemplate.ContainerSpec.Image = image
	if tagged, _, _ := strings.Cut(image, "@"); s.Run == nil || pin.WithTag(tagged) == old {
		return
	}
	run := *s.Run
	run.InitContainers, run.Sidecars = slices.Clone(run.InitContainers), slices.Clone(run.Sidecars)
	for _, containers := range [][]runspec.Container{run.InitContainers, run.Sidecars} {
		for i, c := range containers {
			if pin.WithTag(c.Spec.Image) == old {
				containers[i].Spec.Image = image
			}
		}
	}
	s.Run = &run
}

// SetLabels gives a service those of the labels that describe a built image, in place of its own.
func SetLabels(s *stackspec.Service, labels map[string]string) {
	s.Labels = maps.Clone(s.Labels)
	for _, key := range []string{imagespec.InputsLabel, imagespec.BasesLabel} {
		delete(s.Labels, key)
		if labels[key] == "" {
			continue
		}
		if s.Labels == nil {
			s.Labels = map[string]string{}
		}
		s.Labels[key] = labels[key]
	}
}

// use has a service run what was built under the name of its image.
func use(s *stackspec.Service, done map[string]built) {
	c := s.TaskTemplate.ContainerSpec
	if c == nil {
		return
	}
	result, ok := done[c.Image]
	if !ok {
		return
	}
	SetImage(s, pin.WithTag(result.ref))
	SetLabels(s, map[string]string{imagespec.InputsLabel: result.inputs, imagespec.BasesLabel: result.bases})
	placement := swarm.Placement{}
	if s.TaskTemplate.Placement != nil {
		placement = *s.TaskTemplate.Placement
	}
	if result.platform.Architecture == "arm" { // nodes say armv7l and the like
		result.platform.Architecture = ""
	}
	placement.Platforms = []swarm.Platform{result.platform}
	s.TaskTemplate.Placement = &placement
	if result.id == "" {
		return
	}
	run := runspec.Spec{}
	if s.Run != nil {
		run = *s.Run
	}
	run.ImageID = result.id
	s.Run = &run
}
