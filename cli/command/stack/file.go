package stack

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/compose"
	"shoal/cli/format"
	"shoal/cli/internal/remote"
	"shoal/cli/kube"
	"shoal/internal/pin"
)

// composeFlags say which compose files are meant, and how they are read.
type composeFlags struct {
	files, envFiles, profiles, ignoreKinds []string
	noBuild                                bool
	ageKey                                 *AgeKey
}

func (c *composeFlags) add(f *command.Flags) {
	c.addFiles(f)
	c.ageKey = AddAgeKeyFlag(f)
	f.Toggle(&c.noBuild, "no-build", "Do not build images: use each service's image, or keep the current one if it names none")
}

func (c *composeFlags) addFiles(f *command.Flags) {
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
func readStack(ctx context.Context, s *command.Shell, d *deployFlags, name string) (*stackspec.Spec, error) {
	options := d.compose.options(s.In, name)
	in, err := kube.Read(options.Files, s.In)
	if err != nil {
		return nil, err
	}
	if in.Manifests != nil {
		return readManifests(ctx, s, d, name, in.Manifests)
	}
	options.Streams = in.Streams
	if options.Decrypt, err = d.compose.ageKey.Decrypter(s); err != nil {
		return nil, err
	}
	p, err := compose.Load(ctx, options)
	if err != nil {
		return nil, err
	}
	if err := s.UseFileContext(p.Context); err != nil {
		return nil, err
	}
	if len(p.Builds) > 0 && !d.plan && !d.compose.noBuild {
		s.PreferBuilder(p.Name)
	}
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	if !d.plan {
		s.AnnounceCluster()
	}
	if d.refusesService && name != "" {
		if err := checkNotAService(ctx, api, p); err != nil {
			return nil, err
		}
	}
	if !d.wait.Quiet {
		printFiles(s.Err, p.Inputs())
	}
	s.Warn(p.Warnings)
	d.source = p
	d.readCommit(s, p.Files())
	rights, err := rightsFor(ctx, api, p)
	if err != nil {
		return nil, err
	}
	if !rights.Has(access.HostBinds) {
		for _, m := range p.ShippedMounts() {
			m.Source = stackspec.ShippedSource
		}
	}
	built, err := provideImages(ctx, s, api, d, p, rights)
	if remote.IsLoginFailure(err) {
		return nil, fmt.Errorf("%w\nThe manager was lost, and nothing was deployed. Run the command again to use another one", err)
	}
	if err != nil {
		return nil, err
	}
	s.RecordBuilder()
	return &p.Spec, resolveImages(ctx, s, api, &d.images, p.Name, &p.Spec, built)
}

const serviceAsStack = `%[1]s is a service of the compose file, but 'shoal up' takes the name of a stack, and deployed nothing
  Deploy the file; unchanged services keep running:  shoal up STACK
  Create a stack with this name:                     shoal deploy %[1]s`

// checkNotAService refuses a new stack that is named like one of its services, which would be a second copy of all of them.
func checkNotAService(ctx context.Context, api *client.Client, p *compose.Project) error {
	isNamesake := func(s stackspec.Service) bool { return s.Name == p.Name+"_"+p.Name }
	if !slices.ContainsFunc(p.Spec.Services, isNamesake) {
		return nil
	}
	_, err := api.InspectStack(ctx, p.Name)
	if errdefs.IsNotFound(err) {
		return fmt.Errorf(serviceAsStack, p.Name)
	}
	return err
}

// rightsFor returns the caller's rights if they affect how a project is deployed, and otherwise an admin's.
func rightsFor(ctx context.Context, api *client.Client, p *compose.Project) (access.Rights, error) {
	admin := access.Rights{Role: access.Admin}
	if len(p.Builds) == 0 && len(p.ShippedMounts()) == 0 {
		return admin, nil
	}
	caller, err := api.Whoami(ctx)
	if errdefs.IsNotFound(err) { // a manager without roles
		return admin, nil
	}
	return caller.For(p.Name), err
}

// diffFiles shows what the files say in another way than what runs.
func diffFiles(ctx context.Context, s *command.Shell, c *composeFlags, name string) error {
	d := &deployFlags{compose: *c, plan: true, prune: true}
	d.images.resolve = "changed"
	spec, err := readStack(ctx, s, d, name)
	if err != nil {
		return err
	}
	api, err := s.Connect()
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
