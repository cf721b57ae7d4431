package app

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/stack"
	"shoal/cli/load/build"
	"shoal/cli/load/chart"
	"shoal/cli/load/chart/source"
	"shoal/internal/docker/pin"
)

// bundleRepository names loaded images, so that "docker image prune" keeps those of hooks.
// Their own names could replace the tags of other images.
const bundleRepository = "shoal.invalid/bundle"

func bundleCommand(s *command.Shell) *command.Command {
	var (
		f      = &command.Flags{}
		o      = source.Options{Out: s.Err}
		render chart.RenderOptions
		output string
	)
	f.Text(&output, "output,o", "File to write (required)")
	addValueFlags(f, &render.Values)
	stack.AddIgnoreKindFlag(f, &render.IgnoreKinds)
	addSourceFlags(f, &o)
	addDependencyUpdateFlag(f, &o)
	return &command.Command{
		Name: "bundle", Operands: "[OPTIONS] CHART", Short: "Write a chart and its images to one file that installs offline",
		Long:  "The values select the images, but are not stored. Pass them again to 'shoal app install NAME FILE'.",
		Flags: f, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			if output == "" || output == "-" {
				return errors.New("name the file to write with --output")
			}
			o.WithProvenance = true
			located, err := source.Locate(ctx, args[0], o)
			if err != nil {
				return err
			}
			defer located.Close()
			images, err := renderImages(ctx, s, located.Path, render)
			if err != nil {
				return err
			}
			return writeBundle(ctx, s, output, located.Path, images)
		},
	}
}

// renderImages returns the images that an install or an upgrade with these values would run.
func renderImages(ctx context.Context, s *command.Shell, path string, given chart.RenderOptions) (images []source.Image, err error) {
	var stdin bytes.Buffer
	for _, o := range []chart.RenderOptions{{Revision: 1, Stdin: io.TeeReader(s.In, &stdin)}, {Revision: 2, Upgrade: true, Stdin: &stdin}} {
		c, err := chart.Load(path)
		if err != nil {
			return nil, err
		}
		o.Release, o.Values, o.IgnoreKinds = defaultRelease, given.Values, given.IgnoreKinds
		rendered, err := chart.Render(ctx, c, o)
		if err != nil && o.Upgrade {
			break // a chart may refuse to upgrade without the secrets of a release
		} else if err != nil {
			return nil, err
		}
		for _, service := range servicesAndHooks(&rendered.Content) {
			if image := imageOf(service); !slices.Contains(images, image) {
				images = append(images, image)
			}
		}
	}
	return images, ctx.Err()
}

func servicesAndHooks(c *appspec.Content) (services []*stackspec.Service) {
	for i := range c.Spec.Services {
		services = append(services, &c.Spec.Services[i])
	}
	for i := range c.Hooks {
		services = append(services, &c.Hooks[i].Service)
	}
	return slices.DeleteFunc(services, func(s *stackspec.Service) bool { return s.TaskTemplate.ContainerSpec == nil })
}

func imageOf(s *stackspec.Service) source.Image {
	image := source.Image{Name: pin.WithTag(s.TaskTemplate.ContainerSpec.Image)}
	if s.Run != nil {
		image.Platform = s.Run.Platform
	}
	return image
}

func writeBundle(ctx context.Context, s *command.Shell, output, chartPath string, images []source.Image) error {
	api, err := s.Connect()
	if err != nil {
		return err
	}
	engine := build.Builder{Client: api.Client, Progress: s.Err, PushAuth: func(image string) (string, error) {
		found, err := s.Credentials(image)
		if err != nil {
			return "", err
		}
		return registry.EncodeAuthConfig(found)
	}}
	for i := range images {
		image := &images[i]
		found, err := engine.Ensure(ctx, image.Name, image.Platform)
		if err != nil {
			return err
		}
		image.ID, image.OS, image.Architecture = found.ID, found.Os, found.Architecture
	}
	err = source.WriteBundle(output, chartPath, images, func(image source.Image) (io.ReadCloser, error) {
		fmt.Fprintf(s.Err, "Saving image %s (%s/%s)\n", image.Name, image.OS, image.Architecture)
		return api.ImageSave(ctx, []string{image.ID})
	})
	if err == nil {
		fmt.Fprintln(s.Out, output)
	}
	return err
}

// loadBundleImages loads the images of a bundle into the engine and pins the services and
// hooks to them. It returns the images that must not be resolved in a registry.
func loadBundleImages(ctx context.Context, s *command.Shell, l *source.Located, c *appspec.Content) (map[string]bool, error) {
	if l.Bundle == nil {
		return map[string]bool{}, nil
	}
	if err := l.Bundle.Check(ctx); err != nil {
		return nil, err
	}
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	services := servicesAndHooks(c)
	for i := range l.Bundle.Images {
		image := &l.Bundle.Images[i]
		if !slices.ContainsFunc(services, func(service *stackspec.Service) bool { return runsImage(service, *image) }) {
			continue
		}
		if image.ID, err = loadImage(ctx, s, api, l.Bundle, *image); err != nil {
			return nil, fmt.Errorf("load image %s: %w", image.Name, err)
		}
	}
	return pinBundleImages(s, l, c), nil
}

func runsImage(s *stackspec.Service, image source.Image) bool {
	wanted := imageOf(s)
	return wanted.Name == image.Name && wanted.Platform == image.Platform
}

// loadImage returns the image's ID on the engine.
func loadImage(ctx context.Context, s *command.Shell, api *client.Client, bundle *source.Bundle, image source.Image) (string, error) {
	alias := bundleRepository + ":" + strings.TrimPrefix(image.ID, "sha256:")
	if found, err := api.ImageInspect(ctx, image.ID); !errdefs.IsNotFound(err) {
		return found.ID, err
	}
	archive, err := bundle.Open(image)
	if err != nil {
		return "", err
	}
	defer archive.Close()
	fmt.Fprintf(s.Err, "Loading image %s\n", image.Name)
	id, err := build.Load(ctx, api.Client, archive)
	if err != nil {
		return "", err
	}
	return id, api.ImageTag(ctx, id, alias)
}

// pinBundleImages is loadBundleImages without the loading, for a dry run or a diff.
func pinBundleImages(s *command.Shell, l *source.Located, c *appspec.Content) map[string]bool {
	pinned := map[string]bool{}
	if l.Bundle == nil {
		return pinned
	}
	for _, service := range servicesAndHooks(c) {
		if r := service.Run; r != nil && len(r.InitContainers)+len(r.Sidecars) > 0 {
			fmt.Fprintf(s.Err, "WARNING: a bundle has no images of init containers and sidecars, so nodes must pull those of %s\n", service.Name)
		}
		i := slices.IndexFunc(l.Bundle.Images, func(image source.Image) bool { return runsImage(service, image) })
		if i < 0 {
			fmt.Fprintf(s.Err, "WARNING: the image of %s is not in the bundle, so nodes must pull it; create the bundle with the same values to include it\n", service.Name)
			continue
		}
		image := l.Bundle.Images[i]
		build.Pin(service, image.ID, swarm.Platform{OS: image.OS, Architecture: image.Architecture})
		pinned[service.TaskTemplate.ContainerSpec.Image] = true
	}
	return pinned
}
