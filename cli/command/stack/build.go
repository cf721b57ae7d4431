package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/cli/config"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/build"
	"shoal/cli/command"
	"shoal/cli/compose"
	"shoal/cli/progress"
)

// provideImages sets the images of the services that have a build section, and returns the
// names that must not be looked up in a registry.
func provideImages(
	ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, p *compose.Project, rights access.Rights,
) (map[string]bool, error) {
	built := map[string]bool{}
	for _, b := range p.Builds {
		unnamed := strings.EqualFold(b.Name, p.Name+"-"+b.Service)
		built[b.Name] = built[b.Name] || unnamed || !d.compose.noBuild
	}
	switch {
	case len(built) == 0 || !rights.CanDeploy(p.Name): // the manager explains its refusal
		return built, nil
	case d.plan || d.compose.noBuild:
		return built, keepBuilt(ctx, s, api, built, &p.Spec, d.compose.noBuild)
	}
	b, err := newBuilder(s, api)
	if err != nil {
		return nil, err
	}
	if d.wait.Quiet {
		b.Progress = io.Discard
	}
	if err := chooseBases(ctx, api, p, d.pull, s.Getenv(gitspec.EnvPullOnly)); err != nil {
		return nil, err
	}
	isInCluster, err := buildsInCluster(ctx, api, b, p.Name, rights)
	if err != nil {
		return nil, err
	}
	if isInCluster {
		b.Cluster = &build.Cluster{API: api, Stack: p.Name, HasEngine: rights.Has(access.Engine), Warn: func(text string) { s.Warn([]string{text}) }}
		return built, b.Run(ctx, p.Builds, &p.Spec)
	}
	if rights.Has(access.Engine) {
		var adopting sync.WaitGroup
		defer adopting.Wait()
		b.Built = func(ctx context.Context, name, id string) {
			// An older manager refuses, and keeps the image.
			adopting.Go(func() { _ = api.AdoptImage(ctx, stackspec.UploadedImage{Name: name, ID: id}) })
		}
		return built, b.Run(ctx, p.Builds, &p.Spec)
	}
	return built, buildAndUpload(ctx, s, api, b, p, d.wait.Quiet)
}

// chooseBases has each build use the newest base images, or at least those of the image that it replaces.
func chooseBases(ctx context.Context, api *client.Client, p *compose.Project, pullsAll bool, pulledTag string) error {
	running, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", inStack(p.Name)))})
	if err != nil {
		return err
	}
	for i := range p.Builds {
		image := &p.Builds[i]
		for _, s := range running {
			if s.Spec.Labels[stackspec.ImageLabel] == image.Name {
				image.CurrentBases = append(image.CurrentBases, imagespec.Bases(s.Spec.Labels)...)
			}
		}
		isRequested := func(base string) bool { return strings.HasPrefix(base, pulledTag+"@") }
		image.Pull = image.Pull || pullsAll || slices.ContainsFunc(image.CurrentBases, isRequested)
	}
	return nil
}

// buildsInCluster reports whether the managers choose the node that builds. Otherwise the caller uses an engine directly,
// with which BuildKit transfers only the files that have changed.
func buildsInCluster(ctx context.Context, api *client.Client, b build.Builder, stack string, rights access.Rights) (bool, error) {
	hasEngine := rights.Has(access.Engine)
	if !hasEngine && slices.Contains(rights.Grants, access.Build) {
		return true, nil
	}
	if !hasEngine && !rights.Has(access.Build) {
		return false, nil
	}
	builders, err := api.NodeList(ctx, swarm.NodeListOptions{Filters: filters.NewArgs(filters.Arg("node.label", imagespec.BuilderLabel+"=true"))})
	if err != nil || len(builders) > 0 {
		return true, err
	}
	logins, _ := api.ListRegistryLogins(ctx) // only admins of a new cluster get them
	return slices.ContainsFunc(logins, func(login imagespec.Login) bool {
		own := b.Credentials[imagespec.ServerAddress(login.Registry)]
		return login.Covers(stack) && own == registry.AuthConfig{}
	}), nil
}

// newBuilder returns a builder for the engine of the connected node.
func newBuilder(s *command.Shell, api *client.Client) (build.Builder, error) {
	stored, err := config.LoadDefaultConfigFile(s.Err).GetAllCredentials()
	if err != nil {
		return build.Builder{}, fmt.Errorf("read the credentials for registries: %w", err)
	}
	credentials := map[string]registry.AuthConfig{}
	for host, c := range stored {
		if !strings.Contains(host, command.LoginDomain) { // no engine gets the cluster's token
			credentials[host] = registry.AuthConfig(c)
		}
	}
	b := build.Builder{Client: api.Client, Credentials: credentials, Progress: s.Err, PushAuth: func(image string) (string, error) {
		found, err := s.Credentials(image)
		if err != nil {
			return "", err
		}
		return registry.EncodeAuthConfig(found)
	}}
	if value := s.Getenv("DOCKER_BUILDKIT"); value != "" {
		enabled, err := strconv.ParseBool(value)
		if err != nil {
			return build.Builder{}, fmt.Errorf("DOCKER_BUILDKIT is %q: set it to 1 or 0", value)
		}
		b.BuildKit = &enabled
	}
	return b, nil
}

// buildAndUpload builds on the caller's own engine, by default for the manager's architecture.
func buildAndUpload(ctx context.Context, s *command.Shell, api *client.Client, b build.Builder, p *compose.Project, quiet bool) error {
	engine, err := s.OwnEngine()
	if err != nil {
		return err
	}
	defer func() { _ = engine.Close() }() // only idle connections are left
	own, err := engine.ServerVersion(ctx)
	if err != nil {
		// Not wrapped: a connection error would be reported as one of the cluster.
		return fmt.Errorf("without the grant engine, images are built on your own Docker Engine: "+
			"start it, set DOCKER_HOST, ask for a token with the grant build, or push the images and use --no-build: %s", err.Error())
	}
	manager, err := api.ServerVersion(ctx)
	if err != nil {
		return err
	}
	if manager.Arch != own.Arch {
		for i, image := range p.Builds {
			p.Builds[i].Platform = cmp.Or(image.Platform, "linux/"+manager.Arch)
		}
	}
	b.Client = engine
	b.Send = func(ctx context.Context, service string, offer stackspec.ImageOffer, open func() (io.ReadCloser, error)) (stackspec.UploadedImage, error) {
		offer.Stack = p.Name
		display := progress.NewUpload(s, quiet, service, offer.Name)
		image, err := api.SendImage(ctx, offer, open, display.Show)
		if err == nil {
			display.Succeeded()
		}
		if errdefs.IsPermissionDenied(err) && !client.IsConnectionFailed(err) { // an older manager takes the route for one of its engine
			err = fmt.Errorf("upgrade all managers and run 'shoal cluster finalize', or name a registry in image: %w", err)
		}
		return image, err
	}
	return b.Run(ctx, p.Builds, &p.Spec)
}

// keepBuilt gives the services that use a built image the one that they run. If required,
// each of them must have one.
func keepBuilt(ctx context.Context, s *command.Shell, api *client.Client, built map[string]bool, spec *stackspec.Spec, required bool) error {
	for i := range spec.Services {
		service := &spec.Services[i]
		if c := service.TaskTemplate.ContainerSpec; c == nil || !built[c.Image] {
			continue
		}
		if !required {
			fmt.Fprintf(s.Err, "service %s: image is built at deploy time; the plan assumes it is unchanged\n", service.Name)
		}
		running, _, err := api.InspectService(ctx, service.Name, swarm.ServiceInspectOptions{})
		if err != nil && !errdefs.IsNotFound(err) {
			return err
		}
		if running.Spec.Run == nil || running.Spec.Run.ImageID == "" || running.Spec.TaskTemplate.ContainerSpec == nil {
			if required {
				return fmt.Errorf("service %s has no built image to keep: set image to one that you have pushed, or omit --no-build", service.Name)
			}
			continue
		}
		build.SetImage(service, running.Spec.TaskTemplate.ContainerSpec.Image)
		build.SetLabels(service, running.Spec.Labels)
		run := *cmp.Or(service.Run, &runspec.Spec{})
		run.ImageID, service.Run = running.Spec.Run.ImageID, &run
		if p := running.Spec.TaskTemplate.Placement; p != nil {
			keepPlatforms(&service.TaskTemplate, p.Platforms)
		}
	}
	return nil
}
