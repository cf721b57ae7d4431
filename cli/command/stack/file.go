package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/compose"
	"shoal/cli/format"
	"shoal/cli/kube"
	"shoal/internal/pin"
)

// composeFlags say which compose files are meant, and how they are read.
type composeFlags struct {
	files, envFiles, profiles, ignoreKinds []string
}

func (c *composeFlags) add(f *command.Flags) {
	files := opts.NewListOptsRef(&c.files, nil)
	f.Add(files, "list", "compose-file,c", `Path to a compose file or Kubernetes manifests, or "-" for standard input; later compose files override earlier ones`).
		Def("COMPOSE_FILE, or compose.yaml in this or a parent directory")
	f.Add(files, "list", "file,f", "Alias for --compose-file")
	f.Add(opts.NewListOptsRef(&c.envFiles, nil), "list", "env-file", "File of variables for interpolation").Def(".env next to the first compose file")
	f.Add(opts.NewListOptsRef(&c.profiles, nil), "list", "profile", "Enable a profile")
	AddIgnoreKindFlag(f, &c.ignoreKinds)
}

func (c *composeFlags) options(stdin io.Reader, stack string) compose.Options {
	var files []string
	for _, f := range c.files {
		files = append(files, strings.Split(f, ",")...) // as docker takes them
	}
	return compose.Options{Files: files, Stdin: stdin, Stack: stack, Env: os.Environ(), EnvFiles: c.envFiles, Profiles: c.profiles}
}

// readStack is what the files describe. Images are built on the way, unless it
// is for a plan only: then services keep those that they run.
func readStack(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, name string) (*stackspec.Spec, error) {
	options := d.compose.options(s.In, name)
	in, err := kube.Read(options.Files, s.In)
	if err != nil {
		return nil, err
	}
	if in.Manifests != nil {
		return readManifests(ctx, s, api, d, name, in.Manifests)
	}
	options.Streams = in.Streams
	p, err := compose.Load(ctx, options)
	if err != nil {
		return nil, err
	}
	s.Warn(p.Warnings)
	d.source = p
	built := map[string]bool{}
	for _, b := range p.Builds {
		built[b.Name] = true
	}
	if d.plan {
		err = keepBuilt(ctx, s, api, built, &p.Spec)
	} else {
		err = buildImages(ctx, s, api, p.Builds, &p.Spec)
	}
	if err != nil {
		return nil, err
	}
	return &p.Spec, resolveImages(ctx, s, api, &d.images, name, &p.Spec, built)
}

// keepBuilt gives services whose image a deploy would build the one that they
// run: only building tells whether it would be another.
func keepBuilt(ctx context.Context, s *command.Shell, api *client.Client, built map[string]bool, spec *stackspec.Spec) error {
	for i := range spec.Services {
		service := &spec.Services[i]
		c := service.TaskTemplate.ContainerSpec
		if c == nil || !built[c.Image] {
			continue
		}
		fmt.Fprintf(s.Err, "service %s: image is built at deploy time; the plan assumes it is unchanged\n", service.Name)
		running, _, err := api.InspectService(ctx, service.Name, swarm.ServiceInspectOptions{})
		if errdefs.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		run := running.Spec.Run
		if run == nil || run.ImageID == "" || running.Spec.TaskTemplate.ContainerSpec == nil {
			continue
		}
		c.Image = running.Spec.TaskTemplate.ContainerSpec.Image
		given := runspec.Spec{}
		if service.Run != nil {
			given = *service.Run
		}
		given.ImageID, service.Run = run.ImageID, &given
		if p := running.Spec.TaskTemplate.Placement; p != nil {
			keepPlatforms(&service.TaskTemplate, p.Platforms)
		}
	}
	return nil
}

// diffFiles shows what the files say in another way than what runs.
func diffFiles(ctx context.Context, s *command.Shell, api *client.Client, c *composeFlags, name string) error {
	d := &deployFlags{compose: *c, plan: true, prune: true}
	d.images.resolve = "changed"
	spec, err := readStack(ctx, s, api, d, name)
	if err != nil {
		return err
	}
	plan, err := postDeploy(ctx, s, api, d, name, *spec)
	if err != nil {
		return err
	}
	for i := range plan.Actions {
		plan.Actions[i].Nodes, plan.Actions[i].Pending = nil, ""
	}
	return service.PrintMasked(ctx, s, name, func(w io.Writer) error { return format.WritePlan(w, plan) })
}

// writeCompose prints a compose file that deploys spec again.
func writeCompose(ctx context.Context, s *command.Shell, name string, spec stackspec.Spec) error {
	portable(&spec)
	lost, err := compose.Write(ctx, s.Out, name, spec)
	for _, what := range lost {
		fmt.Fprintf(s.Err, "%s: the compose file does not reproduce this exactly; compare with 'shoal stack plan'\n", what)
	}
	return err
}

// portable takes out of services what only this cluster knows, and what a deploy
// finds out anew.
func portable(spec *stackspec.Spec) {
	for i := range spec.Services {
		s := &spec.Services[i]
		t := &s.TaskTemplate
		t.ForceUpdate = 0
		if t.Placement != nil {
			placement := *t.Placement
			placement.Platforms, t.Placement = nil, &placement
		}
		if t.ContainerSpec == nil {
			continue
		}
		asked := s.Labels[stackspec.ImageLabel]
		if asked != "" && pin.SameImage(t.ContainerSpec.Image, asked) {
			t.ContainerSpec.Image = asked
		}
		if s.Labels = maps.Clone(s.Labels); s.Labels == nil {
			s.Labels = map[string]string{}
		}
		s.Labels[stackspec.ImageLabel] = t.ContainerSpec.Image
		for _, ref := range t.ContainerSpec.Secrets {
			ref.SecretID = ""
		}
		for _, ref := range t.ContainerSpec.Configs {
			ref.ConfigID = ""
		}
	}
}

func stackConfig(s *command.Shell) *command.Command {
	var (
		c   composeFlags
		raw bool
		f   = &command.Flags{}
	)
	c.add(f)
	f.Toggle(&raw, "skip-interpolation", "Merge the files without interpolating variables")
	return &command.Command{
		Name: "config", Operands: "[OPTIONS]", Short: "Print the final compose file, after merging and interpolation",
		Long:  "Checks the syntax and the standard keys, without connecting to a daemon. 'shoal stack plan' also checks values and x- keys.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error {
			options := c.options(s.In, "")
			in, err := kube.Read(options.Files, s.In)
			if err != nil {
				return err
			}
			if in.Manifests != nil {
				return errors.New("the files are Kubernetes manifests, which are not merged: check them with 'shoal stack plan'")
			}
			options.Streams = in.Streams
			return compose.Merged(ctx, s.Out, options, raw)
		},
	}
}
