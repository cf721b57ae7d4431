package system

import (
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/stackspec"
)

// service returns one with two replicas. The part of its name before "_" is its stack.
func service(name string, running uint64) api.Service {
	var s api.Service
	s.ID = "id-" + name
	s.Service.Spec.Name = name
	s.Service.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "nginx:1"}
	s.Spec.Name = name
	if stack, _, hasStack := strings.Cut(name, "_"); hasStack {
		s.Spec.Labels = map[string]string{stackspec.Label: stack}
	}
	s.ServiceStatus = &swarm.ServiceStatus{RunningTasks: running, DesiredTasks: 2}
	return s
}

func TestApplications(t *testing.T) {
	syncer := service("syncer", 2)
	syncer.Spec.Labels = map[string]string{gitspec.Label: "blog"}
	job := service("shop_report", 0)
	job.Service.Spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
	published := service("cache", 2)
	published.Endpoint.Ports = []swarm.PortConfig{{PublishMode: swarm.PortConfigPublishModeIngress, PublishedPort: 81, TargetPort: 80, Protocol: "tcp"}}
	chart := func(version string, status appspec.Status) appspec.Revision {
		return appspec.Revision{Chart: appspec.Chart{Name: "dokuwiki", Version: version}, Status: status}
	}
	o := objects{
		stacks: []stackspec.Stack{
			{Name: "shop", Revision: 3, Phase: stackspec.Deployed, Commit: stackspec.Commit{Hash: "1a2b3c4d5e"}},
			{Name: "blog", Revision: 1, Phase: stackspec.RolledBack},
			{Name: "old", Phase: stackspec.Deployed},
			{Name: "off", Revision: 1, Phase: stackspec.Stopped},
			{Name: "wiki", Revision: 2, Phase: stackspec.Deployed},
		},
		services: []api.Service{
			service("shop_web", 2), job, service("blog_web", 0), service("old_a", 3), service("old_b", 1), service("off_web", 0),
			syncer, published, service("lone", 0),
		},
		releases: []appspec.Release{
			{Name: "wiki", History: []appspec.Revision{chart("1.0.0", appspec.Deployed), chart("2.0.0", appspec.Failed)}},
			{Name: "gone", History: []appspec.Revision{chart("1.0.0", appspec.Uninstalled)}},
		},
		sources: []gitspec.Source{
			{Stack: "blog", URL: "https://git.test/blog", Branch: "main", Failure: gitspec.Failure{Error: "refused"}},
			{Stack: "new", URL: "https://git.test/new", Paused: "by a user"},
		},
		routes: []ingress.RouteStatus{
			{Service: "shop_web", URL: "https://shop.test"}, {Service: "shop_web", URL: "https://shop.test"}, {Service: "shop_web", URL: "https://b.test"},
		},
		problems: []api.Problem{
			{Stack: "blog", Kind: notify.DeployFailed, State: "deploy failed"},
			{Stack: "blog", State: "down"},
			{Stack: "blog", State: "slow"},
			{Object: api.ProblemObject{ID: "id-lone"}, State: "crashing"},
			{Object: api.ProblemObject{ID: "node"}, State: "down"},
		},
	}
	var got []row
	for _, a := range o.applications() {
		got = append(got, row{a.Name, a.State, firstOf(a.addresses()), a.Version, a.Source})
	}
	want := []row{
		{"blog", "rolled back, 0 of 2 tasks running, down", "", "revision 1", "https://git.test/blog#main (failing)"},
		{"cache", "deployed", "*:81->80/tcp", "nginx:1", "service"},
		{"lone", "0 of 2 tasks running, crashing", "", "nginx:1", "service"},
		{"new", "not deployed", "", "", "https://git.test/new (paused)"},
		{"off", "stopped", "", "revision 1", "shoal deploy"},
		{"old", "3 of 4 tasks running", "", "", "docker stack deploy"},
		{"shop", "deployed", "https://shop.test (+1)", "revision 3 (1a2b3c4)", "shoal deploy"},
		{"wiki", "failed", "", "1.0.0", "chart dokuwiki"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestExplanationIncludesProblems(t *testing.T) {
	a := application{State: "failing", Problems: []api.Problem{{Summary: "blog cannot be deployed", Cause: "no such branch", Fix: "shoal git ls"}}}
	why := a.amend(api.Why{Kind: "stack", State: "deployed", Cause: "all services have converged"})
	hasEvidence := slices.Contains(why.Evidence, "blog cannot be deployed: no such branch")
	if why.State != "failing" || why.Cause != "no such branch" || why.Fix != "shoal git ls" || !hasEvidence {
		t.Errorf("with healthy services: %+v", why)
	}
	why = a.amend(api.Why{Kind: "stack", Cause: "no memory", Fix: "add a node", Evidence: []string{"blog cannot be deployed: see there"}})
	if why.Cause != "no memory" || why.Fix != "add a node" || len(why.Evidence) != 1 {
		t.Errorf("with a failing service: %+v", why)
	}
}

func TestAFailedInstallIsExplainedOnce(t *testing.T) {
	const failure = "service site_web: no such image"
	o := objects{
		releases: []appspec.Release{{Name: "site", History: []appspec.Revision{{Status: appspec.Failed}}, Operation: appspec.Operation{Error: failure}}},
		problems: []api.Problem{{Kind: notify.DeployFailed, Stack: "site", State: "deploy failed", Summary: "the deploy failed", Cause: failure, Fix: "other"}},
	}
	a := o.applications()[0]
	want := api.Why{
		Kind: "application", Name: "site", State: "failed", Cause: "it has no services, because its release has failed: " + failure,
		Evidence: []string{"the deploy failed"}, Fix: "shoal app status site", Fixes: []string{"shoal app status site"},
	}
	if diff := cmp.Diff(want, a.amend(a.explainEmpty())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
