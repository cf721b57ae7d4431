package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/connect/remote"
	"shoal/cli/load/compose"
	"shoal/cli/load/kube"
	"shoal/cli/workflow/prepare"
	"shoal/core/specdiff"
	"shoal/internal/docker/pin"
)

// composeFlags say which compose files are meant, and how they are read.
type composeFlags struct {
	files, envFiles, profiles, ignoreKinds []string
	noBuild, trustsCheckout                bool
	ageKey                                 *AgeKey
}

func (c *composeFlags) add(f *command.Flags) {
	c.addFiles(f)
	c.ageKey = AddAgeKeyFlag(f)
	c.addTrust(f)
	f.Toggle(&c.noBuild, "no-build", "Do not build images: use each service's image, or keep the current one if it names none")
}

func (c *composeFlags) addTrust(f *command.Flags) {
	f.Toggle(&c.trustsCheckout, "trust-checkout", "Accept other values from env files and secret files that this checkout has not deployed before")
}

func (c *composeFlags) addFiles(f *command.Flags) {
	files := opts.NewListOptsRef(&c.files, nil)
	f.Add(files, "list", "compose-file,c", `Path to a compose file or Kubernetes manifests, or "-" for standard input; later compose files override earlier ones`).
		Def("COMPOSE_FILE, those of the last deploy, or compose.yaml in this or a parent directory")
	f.Add(files, "list", "file,f", "Alias for --compose-file")
	f.Add(opts.NewListOptsRef(&c.envFiles, nil), "list", "env-file", "File of variables for interpolation").Def("those of the last deploy, or .env next to the first compose file")
	f.Add(opts.NewListOptsRef(&c.profiles, nil), "list", "profile", "Enable a profile").Def("those of the last deploy")
	AddIgnoreKindFlag(f, &c.ignoreKinds)
}

func (c *composeFlags) options(stdin io.Reader, stack string) compose.Options {
	var files []string
	for _, f := range c.files {
		files = append(files, strings.Split(f, ",")...) // as docker takes them
	}
	return compose.Options{Files: files, Stdin: stdin, Stack: stack, Env: os.Environ(), EnvFiles: c.envFiles, Profiles: c.profiles, TrustsCheckout: c.trustsCheckout}
}

// readStack is what the files describe. Images are built on the way, unless it
// is for a plan only: then services keep those that they run.
func readStack(ctx context.Context, s *command.Shell, d *deployFlags, name string) (*stackspec.Spec, error) {
	options := d.compose.options(s.In, name)
	in, err := kube.Read(options.Files, s.In)
	if err != nil {
		return nil, err
	}
	if in.Manifests != nil && len(d.services) > 0 {
		return nil, errors.New("--service is for compose files: pass only the manifest of that workload with -c")
	}
	if in.Manifests != nil {
		return readManifests(ctx, s, d, name, in.Manifests)
	}
	options.Streams = in.Streams
	if options.Decrypt, err = d.compose.ageKey.Decrypter(s); err != nil {
		return nil, err
	}
	p, err := loadProject(ctx, s, d, options)
	if err != nil {
		return nil, err
	}
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	if d.refusesService && name != "" {
		if err := checkNotAService(ctx, api, p); err != nil {
			return nil, err
		}
	}
	if len(d.services) > 0 {
		if err := p.Select(d.services, cmp.Or(d.stored, &stackspec.StoredInputs{}).Inputs); err != nil {
			return nil, err
		}
	}
	if !d.wait.Quiet {
		printFiles(s.Err, p.Inputs())
	}
	d.readCommit(s, p.Files())
	return completeProject(ctx, s, api, d, p)
}

// completeProject gives the services of a project their images.
func completeProject(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, p *compose.Project) (*stackspec.Spec, error) {
	for _, note := range p.Notes {
		fmt.Fprintln(s.Err, note)
	}
	s.Warn(p.Warnings)
	d.source = p
	rights, err := prepare.ApplyRights(ctx, api, p.Name, &p.Spec, len(p.Builds) > 0)
	if err != nil {
		return nil, err
	}
	built, err := provideImages(ctx, s, api, d, p, rights)
	if remote.IsLoginFailure(err) {
		return nil, fmt.Errorf("%w\nThe manager was lost, and nothing was deployed. Run the command again to use another one", err)
	}
	if err != nil {
		return nil, err
	}
	s.RecordBuilder()
	running, err := d.running(ctx, api, p.Name)
	if err != nil {
		return nil, err
	}
	return &p.Spec, resolveAgainst(ctx, s, api, &d.images, p.Name, &p.Spec, built, running, nil)
}

const serviceAsStack = `%[1]s is a service of the compose file, but 'shoal up' takes the name of a stack, and deployed nothing
  Deploy the file; unchanged services keep running:  shoal up STACK
  Deploy only this service:                          shoal up --service %[1]s STACK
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

// diffFiles shows what the files say in another way than what runs.
func diffFiles(ctx context.Context, s *command.Shell, c *composeFlags, name string, mask specdiff.Masker) error {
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
	plan, err := postDeploy(ctx, s, api, d, name, d.request(s, *spec))
	if err != nil {
		return err
	}
	for i := range plan.Actions {
		plan.Actions[i].Nodes, plan.Actions[i].Pending = nil, ""
	}
	return showPlan(ctx, s, plan, mask, "")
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
	portableServices(spec.Services)
	portableServices(spec.CloneJobs)
}

func portableServices(services []stackspec.Service) {
	for i := range services {
		s := &services[i]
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
