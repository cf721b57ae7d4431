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
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/build"
	"shoal/cli/load/compose"
	"shoal/cli/progress"
	"shoal/cli/workflow/prepare"
	"shoal/core/imagebuild"
)

// provideImages sets the images of the services that have a build section, and returns the
// names that must not be looked up in a registry.
func provideImages(
	ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, p *compose.Project, rights access.Rights,
) (map[string]bool, error) {
	built := prepare.BuiltNames(p, !d.compose.noBuild)
	switch {
	case len(built) == 0 || !rights.CanDeploy(p.Name): // the manager explains its refusal
		return built, nil
	case d.compose.noBuild:
		return built, prepare.KeepBuilt(ctx, api, built, &p.Spec, true)
	case d.plan:
		for _, service := range prepare.UsersOf(built, &p.Spec) {
			fmt.Fprintf(s.Err, "service %s: image is built at deploy time; the plan assumes it is unchanged\n", service.Name)
		}
		return built, prepare.KeepBuilt(ctx, api, built, &p.Spec, false)
	}
	b, err := newBuilder(s, api)
	if err != nil {
		return nil, err
	}
	if d.wait.Quiet {
		b.Progress = io.Discard
	}
	if err := chooseBases(ctx, api, p, d.images.pull, s.PullOnly); err != nil {
		return nil, err
	}
	isInCluster, err := buildsInCluster(ctx, api, p, rights)
	if err != nil {
		return nil, err
	}
	if isInCluster {
		b.Cluster = &build.Cluster{API: api, Stack: p.Name, HasEngine: rights.Has(access.Engine), Warn: func(text string) { s.Warn([]string{text}) }}
		return built, b.Run(ctx, p.Builds, &p.Spec)
	}
	if rights.Has(access.Engine) {
		var adopted adoptions
		defer adopted.wait(s)
		b.Built = func(ctx context.Context, name, id string) {
			adopted.add(ctx, api, stackspec.UploadedImage{Name: name, ID: id})
		}
		return built, b.Run(ctx, p.Builds, &p.Spec)
	}
	return built, buildAndUpload(ctx, s, api, b, p, d.wait.Quiet)
}

// adoptions hand built images to the manager's garbage collection, while other builds continue.
type adoptions struct {
	requests sync.WaitGroup
	mu       sync.Mutex
	warnings []string
}

func (a *adoptions) add(ctx context.Context, api *client.Client, image stackspec.UploadedImage) {
	a.requests.Go(func() {
		err := api.AdoptImage(ctx, image)
		if err == nil || ctx.Err() != nil {
			return
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.warnings = append(a.warnings, fmt.Sprintf("WARNING: image %s will not expire on the manager that built it: %v", image.Name, err))
	})
}

func (a *adoptions) wait(s *command.Shell) {
	a.requests.Wait()
	s.Warn(a.warnings)
}

// chooseBases has each build use the newest base images, or those of the image that it replaces.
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
		image.Pull = image.Pull || pullsAll
		if !image.Pull && slices.ContainsFunc(image.CurrentBases, isRequested) {
			image.Pull = true
			image.PullOnly = pulledTag
		}
	}
	return nil
}

// buildsInCluster reports whether the managers choose the node that builds. Otherwise the caller uses an engine directly,
// with which BuildKit transfers only the files that have changed.
func buildsInCluster(ctx context.Context, api *client.Client, p *compose.Project, rights access.Rights) (bool, error) {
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
	registries, err := api.ListStackRegistries(ctx, p.Name)
	isOlderManager := errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err) || errdefs.IsPermissionDenied(err)
	if isOlderManager {
		return false, nil
	}
	return slices.ContainsFunc(registries, func(name string) bool {
		return slices.ContainsFunc(p.Builds, func(i build.Image) bool {
			return imagebuild.IsRemote(i.Context) || slices.Contains(i.Registries(), name)
		})
	}), err
}

// newBuilder returns a builder for the engine of the connected node.
func newBuilder(s *command.Shell, api *client.Client) (build.Builder, error) {
	login := storedLogins(s)
	b := build.Builder{Client: api.Client, Login: login, Progress: s.Err, PushAuth: func(image string) (string, error) {
		return registry.EncodeAuthConfig(login(imagespec.RegistryOf(image)))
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
		return image, err
	}
	return b.Run(ctx, p.Builds, &p.Spec)
}

// storedLogins returns what "docker login" has stored for a registry. Like Docker, it continues without a
// login if the credential program fails, because the images may be public.
func storedLogins(s *command.Shell) func(name string) registry.AuthConfig {
	var warning sync.Once
	return func(name string) registry.AuthConfig {
		if strings.Contains(name, command.LoginDomain) { // no engine gets the cluster's token
			return registry.AuthConfig{}
		}
		found, err := s.Credentials(name + "/image")
		if err != nil {
			warning.Do(func() { s.Warn([]string{fmt.Sprintf("WARNING: continuing without a login: %v", err)}) })
		}
		return found
	}
}
