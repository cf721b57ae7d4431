package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/overview"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/api/usage"
)

func canaryIn(phase rollout.Phase) *rollout.Status {
	strategy := rollout.Strategy{Canary: &rollout.Canary{Steps: []rollout.Step{5, rollout.Manual}}}
	return &rollout.Status{Strategy: strategy, Phase: phase, Revision: 2, Step: 1, Weight: 5, Reason: "too many errors"}
}

// newCanaryCluster has the service web, which enters the next phase after each inspection.
func newCanaryCluster(t *testing.T, phases ...rollout.Phase) *fakeServer {
	f := newFakeServer(t)
	web := f.addService("web", "web", 1)
	web.Spec.Labels = map[string]string{rollout.CanaryLabel: "1%"}
	f.runAll(web)
	f.canned = map[string][]any{"POST /shoal/v1/services/web/promote": {api.UpdateResponse{}}}
	summary := overview.Service{Desired: 1, Available: 1}
	f.canned["GET /shoal/v1/overview"] = []any{overview.Overview{Services: []overview.Service{summary}}}
	f.streams = func(w http.ResponseWriter, _ *http.Request, path string) bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		s := api.Service{Service: *web, Spec: api.ServiceSpec{ServiceSpec: web.Spec}, Rollout: canaryIn(phases[0])}
		s.Spec.Strategy = &s.Rollout.Strategy
		if phases[0] == rollout.Aborted {
			s.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateRollbackCompleted, Message: s.Rollout.String()}
		}
		switch path {
		case "/services":
			write(w, []api.Service{s})
		case "/services/web":
			write(w, s)
			phases = phases[min(1, len(phases)-1):]
		default:
			return false
		}
		return true
	}
	return f
}

// expectOnce runs a command line, whose output must have the text exactly once.
func (f *fakeServer) expectOnce(t *testing.T, line string, code int, text string) {
	t.Helper()
	if stdout, stderr, got := f.run(t, strings.Fields(line)...); got != code || strings.Count(stdout+stderr, text) != 1 {
		t.Errorf("%s: exit %d, want %d and %q once:\n%s%s", line, got, code, text, stdout, stderr)
	}
}

func TestStrategyFlags(t *testing.T) {
	for flag, want := range map[string]string{
		"canary=9%": "&{steps=9% <nil>} map[]", "canary=none": "&{<nil> <nil>} map[]",
		"blue-green=manual": "&{<nil> promote=manual} map[]", "blue-green=none": "<nil> map[shoal.canary:1%]",
	} {
		f := newCanaryCluster(t, rollout.Waiting)
		f.expectOnce(t, "service update web --update-"+flag, 0, "web")
		var sent api.ServiceSpec
		f.body(t, "POST /services/web/update", &sent)
		if got := fmt.Sprint(sent.Strategy, sent.Labels); got != want {
			t.Errorf("%s: got %s, want %s", flag, got, want)
		}
	}
}

func TestServiceCommandsDuringARollout(t *testing.T) {
	const waiting, aborted = rollout.Waiting, rollout.Aborted
	for _, c := range []struct {
		line   string
		phases []rollout.Phase
		code   int
		text   string
	}{
		{"update -q --env-add A=2 web", []rollout.Phase{waiting, waiting, waiting, rollout.Promoted}, 0, "shoal service promote web\n"},
		{"update --env-add A=2 web", []rollout.Phase{waiting, waiting, aborted}, 1, "too many errors"},
		{"update --env-add A=2 --wait-timeout 50ms web", []rollout.Phase{waiting}, 124, "continues in background"},
		{"promote web", []rollout.Phase{rollout.Starting, waiting}, 0, "shoal service abort web\n"},
		{"promote --full web", []rollout.Phase{aborted}, 1, "too many errors"},
		{"abort web", []rollout.Phase{aborted}, 0, "converged"},
		{"scale web=1", []rollout.Phase{waiting}, 0, "1 out of 1 tasks"},
		{"inspect --pretty web", []rollout.Phase{waiting}, 0, " Canary:\tsteps=5%,manual\nRollout:\tcanary at 5%"},
	} {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			newCanaryCluster(t, c.phases...).expectOnce(t, "service "+c.line, c.code, c.text)
		})
	}
}

func TestPsMarksBothTasksOfASlot(t *testing.T) {
	f := newCanaryCluster(t, rollout.Waiting)
	f.tasks = append(f.tasks, f.tasks[0])
	f.tasks[1].ID = "task2"
	f.canned["GET /shoal/v1/overview"] = []any{overview.Overview{Tasks: []overview.Task{
		{ID: "task1", Revision: 1, DesiredState: swarm.TaskStateRunning}, {ID: "task2", Revision: 2, DesiredState: swarm.TaskStateRunning},
	}}}
	stdout, stderr, _ := f.run(t, "service", "ps", "web", "--format", "table {{.ID}} {{.Name}}")
	if !strings.Contains(stdout, "task1 web.1 (old)\ntask2 web.1 (new)\n") {
		t.Errorf("got:\n%s%s", stdout, stderr)
	}
}

func shopAt(revision uint64, phase stackspec.Phase, message string, status *rollout.Status) stackspec.Stack {
	services := []stackspec.Progress{{Name: "web", Rollout: status}}
	return stackspec.Stack{Name: "shop", Revision: revision, Phase: phase, Message: message, Services: services}
}

func TestStackPromoteAndAbort(t *testing.T) {
	waiting, rolledBack := shopAt(2, stackspec.Deploying, "", canaryIn(rollout.Waiting)), shopAt(3, stackspec.RolledBack, "too slow", nil)
	for _, c := range []struct {
		action, flags string
		end           stackspec.Stack
		code          int
		text          string
	}{
		{"promote", "-q", waiting, 0, "shoal stack promote shop\n"},
		{"promote", "--full", shopAt(2, stackspec.Deployed, "", nil), 0, "services converged"},
		{"promote", "-q", rolledBack, 1, "too slow"},
		{"promote", "--wait-timeout 50ms", shopAt(2, stackspec.Deploying, "", canaryIn(rollout.Holding)), 124, "continues in background"},
		{"abort", "", rolledBack, 0, "services converged"},
		{"abort", "", shopAt(2, stackspec.Failed, "aborted", nil), 0, "Service web converged"},
		{"abort", "-q", shopAt(3, stackspec.Failed, "the rollback failed", nil), 1, "the rollback failed"},
	} {
		f := newCanaryCluster(t, rollout.Aborted)
		f.canned["GET /shoal/v1/stacks/shop"], f.canned["POST /shoal/v1/stacks/shop/"+c.action] = []any{waiting, c.end}, []any{waiting}
		f.expectOnce(t, "stack "+c.action+" shop "+c.flags, c.code, c.text)
	}
}

func TestQuietUpgradeSaysHowToPromote(t *testing.T) {
	running := appspec.Operation{ID: "new", Type: appspec.OpUpgrade, Revision: 2}
	running.Steps = []appspec.Step{{Type: appspec.StepDeploy, State: appspec.StepRunning}}
	during := releaseAt(running, appspec.Deployed)
	after := releaseAt(finished("new", appspec.OpUpgrade, 2), appspec.Superseded, appspec.Deployed)
	f := newReleaseCluster(t, during, during, after)
	f.startsOperation("", appspec.OpUpgrade, 2)
	f.canned["GET /shoal/v1/stacks/shop"] = []any{shopAt(2, stackspec.Deploying, "", canaryIn(rollout.Waiting))}
	f.expectOnce(t, "app upgrade --quiet shop "+helloChart, 0, "shoal stack promote shop\n")
}

func TestTopShowsRequestsByRevision(t *testing.T) {
	f, rate := newFakeServer(t), usage.RequestRate{PerSecond: 12.5, ErrorPercent: 4, P95: 20 * time.Millisecond, InFlight: 3}
	f.canned = map[string][]any{"GET /shoal/v1/usage/services": {[]usage.ServiceUsage{
		{Name: "db"},
		{Name: "idle", Requests: &usage.RequestRate{}},
		{Name: "web", Requests: &rate, Revisions: []usage.RevisionRate{{Revision: 2, RequestRate: rate}}},
	}}}
	stdout, stderr, _ := f.run(t, "service", "top")
	const want = "IN FLIGHT idle all 0.0 - - 0 web all 12.5 4.00% 20ms 3 web 2 12.5 4.00% 20ms 3"
	if !strings.HasSuffix(strings.Join(strings.Fields(stdout), " "), want) {
		t.Errorf("got:\n%s%s", stdout, stderr)
	}
	f.expectOnce(t, "service top --format {{.Name}}", 0, "web")
}

func TestPromoteWaitsForTheHooksOfARelease(t *testing.T) {
	failed := finished("new", appspec.OpUpgrade, 2)
	failed.Error = "the hook has failed"
	during := releaseAt(appspec.Operation{ID: "new", Type: appspec.OpUpgrade, Revision: 2}, appspec.Deployed)
	f, waiting := newFakeServer(t), shopAt(2, stackspec.Deploying, "", canaryIn(rollout.Waiting))
	f.canned = map[string][]any{
		"GET /shoal/v1/releases/shop":        {during, during, releaseAt(failed, appspec.Deployed)},
		"GET /shoal/v1/stacks/shop":          {waiting, shopAt(2, stackspec.Deployed, "", nil)},
		"POST /shoal/v1/stacks/shop/promote": {waiting},
	}
	f.expectOnce(t, "stack promote -q shop", 1, failed.Error)
}
