package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/load/compose"
	"shoal/cli/workflow/prepare"
)

// readStored notes what the stack was last deployed from, and its revision. d.stored stays nil in a cluster that stores no inputs.
func (d *deployFlags) readStored(ctx context.Context, api *client.Client, name string) error {
	stored, err := api.StackInputs(ctx, name)
	if errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err) {
		return nil
	}
	d.stored = &stored
	return err
}

// loadProject connects to the cluster that the files select, and loads them with what their stack has stored.
func loadProject(ctx context.Context, s *command.Shell, d *deployFlags, options compose.Options) (*compose.Project, error) {
	id := compose.Identify(options)
	name := cmp.Or(options.Stack, id.Stack)
	hasUnreadableFiles := id.Dir == "" && len(options.Files) > 0
	if name == "" || hasUnreadableFiles {
		p, err := compose.Load(ctx, options) // it says what is wrong, or finds the name in an included file
		if err != nil {
			return nil, err
		}
		name = p.Name
	}
	if err := s.UseFileContext(id.Context); err != nil {
		return nil, err
	}
	if id.HasBuilds && !d.plan && !d.compose.noBuild {
		s.PreferBuilder(name)
	}
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	if !d.plan {
		s.AnnounceCluster()
	}
	if err := d.readStored(ctx, api, name); err != nil {
		return nil, err
	}
	options.IsSource = s.IsSource
	if d.stored != nil {
		options.HasCloneJobs = true
		options.Stored = d.stored.Inputs
		options.IsStoredByOthers = d.stored.IsFromOthers
	}
	options.RefusesOverride = options.Stored == nil
	p, err := compose.Load(ctx, options)
	if err != nil {
		return nil, err
	}
	if p.Name != name || p.Context != "" && p.Context != id.Context {
		return nil, fmt.Errorf("the files of the last deploy of stack %s choose another name or x-context: name them with -c and --env-file", name)
	}
	return p, errors.Join(checkSameProject(d, p), checkRunningValues(ctx, api, d, p))
}

// checkSameProject refuses to replace all services of a stack from a directory that may be another project's.
func checkSameProject(d *deployFlags, p *compose.Project) error {
	if d.stored == nil || d.stored.Inputs == nil || d.prune || d.keepsServices {
		return nil
	}
	isNewCheckout := !slices.Equal(p.Record.Checkouts, d.stored.Inputs.Checkouts)
	isDefined := func(running swarm.ServiceSpec) bool { return slices.Contains(p.Record.Services, running.Name) }
	if !isNewCheckout || len(d.stored.Running) == 0 || slices.ContainsFunc(d.stored.Running, isDefined) {
		return nil
	}
	return fmt.Errorf("the files in %s define none of the services of stack %s, which has not been deployed from there: "+
		"check the directory and the name, or add --prune to replace them all", p.Record.Dir, p.Name)
}

// running returns the specs of the stack's services.
func (d *deployFlags) running(ctx context.Context, api *client.Client, name string) ([]swarm.ServiceSpec, error) {
	if d.stored != nil {
		return d.stored.Running, nil
	}
	return runningSpecs(ctx, api, name)
}

func runningSpecs(ctx context.Context, api *client.Client, name string) (specs []swarm.ServiceSpec, _ error) {
	listed, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", inStack(name)))})
	for _, service := range listed {
		specs = append(specs, service.Spec)
	}
	return specs, err
}

// checkRunningValues refuses to empty a variable of a stack that has stored none.
func checkRunningValues(ctx context.Context, api *client.Client, d *deployFlags, p *compose.Project) error {
	if d.stored != nil && d.stored.Inputs != nil {
		return nil
	}
	running, err := d.running(ctx, api, p.Name)
	for _, old := range running {
		i := slices.IndexFunc(p.Spec.Services, func(s stackspec.Service) bool { return s.Name == old.Name })
		if i < 0 {
			continue
		}
		if names := emptied(old.TaskTemplate.ContainerSpec.Env, p.Spec.Services[i].TaskTemplate.ContainerSpec.Env); len(names) > 0 {
			return fmt.Errorf(`service %s runs with a value for %s, which would become empty: supply it, or first run "shoal service update --env-rm %s %[1]s"`,
				old.Name, strings.Join(names, ", "), strings.Join(names, " --env-rm "))
		}
	}
	return err
}

func emptied(old, next []string) (names []string) {
	for _, pair := range old {
		name, value, _ := strings.Cut(pair, "=")
		if value != "" && (slices.Contains(next, name) || slices.Contains(next, name+"=")) {
			names = append(names, name)
		}
	}
	return names
}

// addInputs completes a request for a cluster that stores inputs.
func (d *deployFlags) addInputs(request *stackspec.Deploy) {
	if d.stored == nil {
		return
	}
	if !d.plan {
		request.BaseRevision = &d.stored.Revision
	}
	if p, isCompose := d.source.(*compose.Project); isCompose {
		prepare.AddInputs(request, p)
		request.KeepServices = d.keepsServices
	}
}
