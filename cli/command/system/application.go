package system

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// This file implements `shoal ls` and `shoal status NAME`. An application is a stack, a release,
// a Git source, or a service that belongs to none of these.

// application is the document of --output.
type application struct {
	Name, State, Version, Source string
	// URLs are those of its routes, and Ports those that it publishes.
	URLs     []string      `json:",omitempty"`
	Ports    []string      `json:",omitempty"`
	Problems []api.Problem `json:",omitempty"`

	// services are the names of its services.
	services []string
	// running and desired count its tasks, without those of jobs.
	running, desired uint64
	// releaseFailure says why the latest revision of its release has failed.
	releaseFailure string
	// sourceFailure becomes a problem only if it lasts.
	sourceFailure string
}

// objects are what applications consist of.
type objects struct {
	stacks   []stackspec.Stack
	services []api.Service
	releases []appspec.Release
	sources  []gitspec.Source
	routes   []ingress.RouteStatus
	problems []api.Problem
}

// list returns the applications by name. It warns of details that cannot be read.
func list(ctx context.Context, s *command.Shell, c *client.Client) ([]*application, error) {
	var (
		o   objects
		err error
	)
	if o.stacks, err = c.ListStacks(ctx); err != nil {
		return nil, err
	}
	if o.services, err = c.ListServices(ctx, swarm.ServiceListOptions{Status: true}); err != nil {
		return nil, err
	}
	warn := func(what string, err error) {
		if err != nil && !errdefs.IsPermissionDenied(err) { // a limited token sees less
			s.Warn([]string{fmt.Sprintf("cannot read the %s: %v", what, err)})
		}
	}
	o.releases, err = c.ListReleases(ctx)
	warn("releases", err)
	o.sources, err = c.ListGitSources(ctx)
	warn("Git sources", err)
	status, err := c.ListRoutes(ctx)
	warn("routes", err)
	o.routes = status.Routes
	o.problems, err = c.Problems(ctx)
	warn("problems", err)
	return o.applications(), ctx.Err()
}

// index finds applications by their own names, and by those of their services.
type index struct{ byStack, byService map[string]*application }

func (x index) stack(name string) *application {
	if x.byStack[name] == nil {
		x.byStack[name] = &application{Name: name}
	}
	return x.byStack[name]
}

func (o objects) applications() []*application {
	x := index{byStack: map[string]*application{}, byService: map[string]*application{}}
	for _, stack := range o.stacks {
		x.stack(stack.Name).setStack(stack)
	}
	for _, release := range o.releases {
		if release.Latest().Status != appspec.Uninstalled {
			x.stack(release.Name).setRelease(release)
		}
	}
	for _, source := range o.sources {
		x.stack(source.Stack).setSource(source)
	}
	all := slices.Concat(x.addServices(o.services), slices.Collect(maps.Values(x.byStack)))
	for _, route := range o.routes {
		if a := x.byService[route.Service]; a != nil && !slices.Contains(a.URLs, route.URL) {
			a.URLs = append(a.URLs, route.URL)
		}
	}
	for _, problem := range o.problems {
		if a := x.ownerOf(problem, o.services); a != nil {
			a.Problems = append(a.Problems, problem)
		}
	}
	for _, a := range all {
		a.addObservedState()
	}
	slices.SortStableFunc(all, func(a, b *application) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// addServices adds services to their stacks, and returns the others as applications of their own.
func (x index) addServices(services []api.Service) (standalone []*application) {
	for _, service := range services {
		labels := service.Spec.Labels
		if isAuxiliary := labels[gitspec.Label] != "" || labels[stackspec.OneOffLabel] != ""; isAuxiliary {
			continue
		}
		row := format.ExtendedServiceRows([]api.Service{service}, true)[0]
		a := x.byStack[labels[stackspec.Label]]
		if a == nil {
			a = &application{Name: row.Name, State: string(stackspec.Deployed), Version: row.Image, Source: "service"}
			standalone = append(standalone, a)
		}
		x.byService[row.Name] = a
		a.services = append(a.services, row.Name)
		if row.Ports != "" {
			a.Ports = append(a.Ports, strings.Split(row.Ports, ", ")...)
		}
		a.countTasks(service.Service)
	}
	return standalone
}

func (x index) ownerOf(problem api.Problem, services []api.Service) *application {
	if problem.Stack != "" {
		return x.byStack[problem.Stack]
	}
	i := slices.IndexFunc(services, func(s api.Service) bool { return s.ID == problem.Object.ID })
	if i < 0 {
		return nil
	}
	return x.byService[services[i].Spec.Name]
}

func (a *application) setStack(stack stackspec.Stack) {
	a.State = string(stack.Phase)
	switch {
	case stack.Clone != nil:
		a.Source = format.CloneOrigin(*stack.Clone, time.Now())
	case stack.Revision == 0:
		a.Source = "docker stack deploy"
	default:
		a.Source = "shoal deploy"
	}
	if stack.Revision == 0 {
		return
	}
	a.Version = fmt.Sprint("revision ", stack.Revision)
	if commit := stack.Commit.Short(); commit != "" {
		a.Version += " (" + commit + ")"
	}
}

// setRelease shows the chart that runs, which after a failed upgrade is not the latest.
func (a *application) setRelease(release appspec.Release) {
	latest := release.Latest()
	current, isDeployed := release.Deployed()
	if !isDeployed {
		current = latest
	}
	a.Source = "chart " + current.Chart.Name
	a.Version = current.Chart.Version
	if latest.Status != appspec.Deployed {
		a.State = string(latest.Status)
	}
	if latest.Status == appspec.Failed {
		a.releaseFailure = cmp.Or(release.Operation.Error, latest.Description)
	}
}

func (a *application) setSource(source gitspec.Source) {
	a.Source = source.URL
	if ref := cmp.Or(source.Tag, source.Branch); ref != "" {
		a.Source += "#" + ref
	}
	switch {
	case source.Paused != "":
		a.Source += " (paused)"
	case source.Failure.Error != "":
		a.Source += " (failing)"
	case len(source.Changed) > 0:
		a.Source += " (changed by hand)"
	}
	a.sourceFailure = source.Failure.Error
	a.State = cmp.Or(a.State, "not deployed")
}

func (a *application) countTasks(service swarm.Service) {
	status := service.ServiceStatus
	isJob := service.Spec.Mode.ReplicatedJob != nil || service.Spec.Mode.GlobalJob != nil
	if status == nil || isJob {
		return
	}
	a.running += min(status.RunningTasks, status.DesiredTasks) // a surplus does not make up for another service
	a.desired += status.DesiredTasks
}

// addObservedState adds what is wrong now to the outcome of the last deploy.
func (a *application) addObservedState() {
	var parts []string
	if a.State != string(stackspec.Deployed) {
		parts = append(parts, a.State)
	}
	if a.running < a.desired && !stackspec.Phase(a.State).IsStopped() {
		parts = append(parts, fmt.Sprintf("%d of %d tasks running", a.running, a.desired))
	}
	isNews := func(p api.Problem) bool {
		return p.IsFault() && (p.Kind != notify.DeployFailed || a.State == string(stackspec.Deployed))
	}
	if i := slices.IndexFunc(a.Problems, isNews); i >= 0 { // the most serious comes first
		parts = append(parts, a.Problems[i].State)
	}
	a.State = cmp.Or(strings.Join(slices.Compact(parts), ", "), a.State)
}

// addresses are where users reach the application.
func (a *application) addresses() []string {
	if len(a.URLs) > 0 {
		return a.URLs
	}
	return a.Ports
}
