package stack

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	docker "github.com/docker/docker/client"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/workflow/adopt"
)

func stackImport(s *command.Shell) *command.Command {
	var (
		engine string
		deploy bool
		d      = &deployFlags{Flags: &command.Flags{}, atomic: true}
	)
	d.Text(&engine, "engine", "Docker Engine to import from: unix://PATH or tcp://HOST:PORT").Def("DOCKER_HOST, or " + command.DefaultEngine)
	d.Toggle(&deploy, "deploy", "Deploy as a stack of the same name instead of printing a compose file")
	d.images.add(d.Flags)
	d.wait.Add(d.Flags)
	return &command.Command{
		Name: "import", Operands: "[OPTIONS] PROJECT", Short: "Import a Docker Compose project or Swarm stack",
		Long: "PROJECT is a name from 'docker compose ls' or 'docker stack ls'. Prints a compose file, with warnings on standard error.\n" +
			"The source is not modified: before using --deploy, stop any containers that use the same ports.\n" +
			"Compose services with local data are constrained to the source host. Swarm services are not: add constraints for bind mounts.",
		Flags: d.Flags, Min: 1, Max: 1,
		Run: func(ctx context.Context, args []string) error {
			if !deploy && d.Changed("detach", "quiet", "wait-timeout", "resolve-image", "with-registry-auth") {
				return errors.New("deployment flags require --deploy: add it or remove them")
			}
			spec, err := foreignStack(ctx, s, engine, args[0])
			if err != nil {
				return err
			}
			if !deploy {
				return writeCompose(ctx, s, args[0], spec)
			}
			api, err := s.Connect()
			if err != nil {
				return err
			}
			portable(&spec)
			if err := resolveImages(ctx, s, api, &d.images, args[0], &spec, nil); err != nil {
				return err
			}
			return deployStack(ctx, s, api, d, args[0], spec)
		},
	}
}

// foreignStack reads a project of docker compose, or a stack of Docker Swarm.
func foreignStack(ctx context.Context, s *command.Shell, host, name string) (spec stackspec.Spec, err error) {
	from := []docker.Opt{docker.FromEnv, docker.WithAPIVersionNegotiation()}
	if host != "" {
		from = append(from, docker.WithHost(host))
	}
	engine, err := docker.NewClientWithOpts(from...)
	if err != nil {
		return spec, command.BadFlag("engine", host, "must be unix:///PATH or tcp://HOST:PORT: %v", err)
	}
	defer func() { _ = engine.Close() }() // only idle connections are left
	host = engine.DaemonHost()
	containers, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", adopt.ProjectLabel+"="+name))})
	if err != nil {
		return spec, fmt.Errorf("query the engine at %s: %w", host, err)
	}
	if len(containers) > 0 {
		return composeProject(ctx, s, engine, name, containers)
	}
	info, err := engine.Info(ctx)
	if err != nil {
		return spec, fmt.Errorf("query the engine at %s: %w", host, err)
	}
	if info.Swarm.ControlAvailable {
		if spec, err = runningStack(ctx, &client.Client{Client: engine}, name); err != nil {
			return spec, err
		}
	}
	if len(spec.Services) == 0 {
		return spec, fmt.Errorf("the engine at %s has no project or stack %s: check 'docker compose ls --all' and 'docker stack ls', or select another engine with --engine", host, name)
	}
	warnNotImported(s, spec)
	return spec, nil
}

// warnNotImported lists the parts of a Swarm stack that its spec does not contain.
func warnNotImported(s *command.Shell, spec stackspec.Spec) {
	for _, secret := range spec.Secrets {
		fmt.Fprintf(s.Err, "secret %s: Docker does not export secret contents; create it with 'shoal secret create %[1]s FILE'\n", secret.Name)
	}
	for _, service := range spec.Services {
		if service.TaskTemplate.ContainerSpec == nil {
			continue
		}
		for _, m := range service.TaskTemplate.ContainerSpec.Mounts {
			if m.Source != "" {
				fmt.Fprintf(s.Err, "service %s: the data in %s is not copied; if it is local, constrain the service to the node shown by 'docker service ps %[1]s'\n", service.Name, m.Source)
			}
		}
	}
}

func composeProject(ctx context.Context, s *command.Shell, engine *docker.Client, name string, containers []container.Summary) (spec stackspec.Spec, err error) {
	p := adopt.Project{Name: name, Images: map[string]image.InspectResponse{}}
	if p.Engine, err = engine.Info(ctx); err != nil {
		return spec, err
	}
	for _, listed := range containers {
		c, err := engine.ContainerInspect(ctx, listed.ID)
		if errdefs.IsNotFound(err) {
			continue // it has just been removed
		}
		if err != nil {
			return spec, err
		}
		p.Containers = append(p.Containers, c)
		if _, known := p.Images[c.Image]; known {
			continue
		}
		i, err := engine.ImageInspect(ctx, c.Image)
		if err != nil && !errdefs.IsNotFound(err) {
			return spec, err
		}
		p.Images[c.Image] = i
	}
	if p.Networks, err = engine.NetworkList(ctx, network.ListOptions{}); err != nil {
		return spec, err
	}
	spec, notes, err := p.Stack()
	if err != nil {
		return spec, fmt.Errorf("project %s needs changes to run in a cluster:\n%w", name, err)
	}
	for _, note := range notes {
		fmt.Fprintln(s.Err, note)
	}
	if files := p.Files(); files != "" {
		fmt.Fprintf(s.Err, "the project was created from %s; deploy the original with 'shoal stack deploy --compose-file %s %s'\n", files, strings.ReplaceAll(files, ",", " --compose-file "), name)
	}
	return spec, nil
}
