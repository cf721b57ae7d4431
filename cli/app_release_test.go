package cli

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
)

const (
	shopRelease  = "/shoal/v1/releases/shop"
	shopPassword = "open/sesame@1"
)

// releaseAt returns the release shop after revisions with these statuses.
func releaseAt(op appspec.Operation, statuses ...appspec.Status) appspec.Release {
	r := appspec.Release{Name: "shop", Operation: op, NextRevision: uint64(len(statuses) + 1)}
	for i, status := range statuses {
		r.History = append(r.History, appspec.Revision{
			Number: uint64(i + 1), Status: status, Chart: appspec.Chart{Name: "shop", Version: "1.0.0"}, UpdatedAt: time.Now().Add(-2 * time.Hour),
		})
	}
	return r
}

func finished(id string, kind appspec.OperationType, revision uint64, steps ...appspec.Step) appspec.Operation {
	return appspec.Operation{ID: id, Type: kind, Revision: revision, Steps: steps, FinishedAt: time.Now()}
}

func shopHook(name string, event appspec.Event) (h appspec.Hook) {
	h.Events, h.Service.Name = []appspec.Event{event}, name
	return h
}

// newReleaseCluster has the release shop at revision 2. After a command's first look at
// it, the server responds with each of later.
func newReleaseCluster(t *testing.T, later ...any) *fakeServer {
	t.Helper()
	content := appspec.Content{
		Chart: appspec.Chart{Name: "shop", Version: "1.0.0"}, Sensitive: []string{shopPassword},
		Values: "login: " + shopPassword + "\n", Computed: "login: " + shopPassword + "\nsize: 1\n", Manifest: "services: {}", Notes: "Log in with " + shopPassword,
		Hooks: []appspec.Hook{shopHook("shop_migrate", appspec.PreUpgrade), shopHook("shop_ping", appspec.OnTest), shopHook("shop_query", appspec.OnTest)},
	}
	current := releaseAt(finished("old", appspec.OpUpgrade, 2), appspec.Superseded, appspec.Deployed)
	current.History[0].Snapshot = &appspec.Snapshot{Name: "release-1"}
	gone := releaseAt(appspec.Operation{}, appspec.Uninstalled)
	gone.Name = "gone"
	f := newFakeServer(t)
	f.canned = map[string][]any{
		"GET /shoal/v1/releases":        {[]appspec.Release{gone, current}},
		"GET " + shopRelease:            append([]any{current}, later...),
		"GET " + shopRelease + "/drift": {stackspec.Plan{Revision: 2}}, "GET " + shopRelease + "/lookup": {appspec.Lookup{Sensitive: content.Sensitive}},
	}
	for _, n := range []string{"1", "2", "3", "4"} {
		f.canned["GET "+shopRelease+"/revisions/"+n] = []any{content}
		f.canned["GET "+shopRelease+"/revisions/"+n+"/details"] = []any{appspec.Details{Notes: "Log in with " + appspec.Hidden}}
	}
	return f
}

func (f *fakeServer) startsOperation(path string, kind appspec.OperationType, revision uint64, volumes ...string) {
	f.canned["POST "+shopRelease+path] = []any{appspec.Result{Operation: appspec.Operation{ID: "new", Type: kind, Revision: revision}, Volumes: volumes}}
}

// expectApp runs an app command, and checks its exit code and that its output has each of want.
func (f *fakeServer) expectApp(t *testing.T, line string, code int, want ...string) string {
	t.Helper()
	stdout, stderr, got := f.run(t, strings.Fields("app "+line)...)
	out := stdout + stderr
	if got != code {
		t.Errorf("%s: exit %d, want %d:\n%s", line, got, code, out)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("%s: no %q in:\n%s", line, text, out)
		}
	}
	if !strings.HasPrefix(line, "get ") && strings.Contains(out, "sesame") {
		t.Errorf("%s printed the password:\n%s", line, out)
	}
	return stdout
}

func TestAppReadsReleases(t *testing.T) {
	f := newReleaseCluster(t)
	for line, want := range map[string]string{
		"ls -q":                                                "shop\n",
		"list --all -q -o yaml":                                "- gone\n- shop\n",
		"ls --format {{.Chart}}:{{.Revision}}":                 "shop-1.0.0:2\n",
		"hist shop --format {{.Snapshot}}":                     "release-1\n\n",
		"history shop --max 1 -q":                              "2\n",
		"status shop --format {{.Notes}}":                      "Log in with (hidden)\n",
		"status shop --revision 1 -o json":                     `"Status": "superseded"`,
		"get notes shop":                                       "Log in with " + shopPassword + "\n",
		"get manifest shop --revision 1":                       "services: {}\n",
		"get values shop":                                      "login: " + shopPassword + "\n",
		"get values shop -a --format {{.size}}":                "1\n",
		"get hooks shop --format {{range.}}{{.Events}}{{end}}": "[pre-upgrade][test][test]\n",
		"diff shop --exit-code":                                "Changes made by hand since revision 2 (deployed -> live): none\n",
		"diff shop --revision 1 --exit-code":                   "Changes from revision 1 to revision 2: none\n",
		"uninstall --ignore-not-found elsewhere":               "",
	} {
		if got := f.expectApp(t, line, 0, want); got != want && !strings.Contains(line, "-o json") {
			t.Errorf("%s printed %q, want %q", line, got, want)
		}
	}
	f.expectApp(t, "status elsewhere", 1, "release elsewhere not found")
	f.expectApp(t, "get values shop --revision 7", 1, "available revisions: 1, 2")
	f.expectApp(t, "install shop ./chart", 1, "already installed")
	f.expectApp(t, "upgrade elsewhere ./chart", 1, "add --install")
	f.expectApp(t, "test shop --filter name=migrate", 1, `has no test migrate; its tests are ["shop_ping" "shop_query"]`)
	if sent := f.writes(); len(sent) > 0 {
		t.Errorf("sent %v", sent)
	}
}

func TestAppDiffMasksEveryFormat(t *testing.T) {
	f := newReleaseCluster(t)
	var live, deployed stackspec.Service
	live.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{}
	deployed.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Args: []string{"db://u:" + shopPassword + "@db"}}
	undo := stackspec.Plan{Revision: 2, Actions: []stackspec.Action{{Kind: "service", Name: "shop_web", Action: stackspec.Recreate, Old: &live, New: &deployed}}}
	f.canned["GET "+shopRelease+"/drift"] = []any{undo}
	f.canned["POST "+shopRelease+"/rollback"] = []any{appspec.Result{Plan: &undo}}
	for _, output := range []string{"-o table", "-o json", "-o yaml", "--format json"} {
		f.expectApp(t, "diff shop --exit-code --show-values "+output, 2, "db://u:(hidden)@db")
		f.expectApp(t, "rollback shop --dry-run=server "+output, 0, "(hidden)", "WARNING: the new revision overwrites")
	}
	f.fail["POST "+shopRelease+"/rollback"] = "invalid value " + shopPassword
	f.expectApp(t, "rollback shop 1", 1, "invalid value (hidden)")
	f.canned["GET "+shopRelease+"/drift"] = []any{stackspec.Plan{Warnings: []string{"an operation is in progress"}}}
	f.expectApp(t, "diff shop", 1, "cannot compare release shop with its stack: an operation is in progress")
}

func TestAppRollbackOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	deploy := appspec.Step{Type: appspec.StepDeploy, State: appspec.StepSucceeded, Revision: 3}
	f := newReleaseCluster(t, http.StatusServiceUnavailable, releaseAt(finished("new", appspec.OpRollback, 3, deploy), appspec.Superseded, appspec.Superseded, appspec.Deployed))
	f.startsOperation("/rollback", appspec.OpRollback, 3)
	f.canned["POST "+shopRelease+"/rollback"] = slices.Insert(f.canned["POST "+shopRelease+"/rollback"], 0, any(http.StatusServiceUnavailable))
	ids := make(chan string, 2)
	f.streams = func(_ http.ResponseWriter, r *http.Request, _ string) bool {
		if r.Method == http.MethodPost {
			ids <- r.Header.Get(api.RequestHeader)
		}
		return false
	}
	f.expectApp(t, "rollback shop 1 --with-data --wait --timeout 1m --history-max 0", 0, "1. deploy services: succeeded", "REVISION:     3")
	if first, second := <-ids, <-ids; first == "" || first != second {
		t.Errorf("the request was repeated with IDs %q and %q", first, second)
	}
	var sent appspec.Rollback
	f.body(t, "POST "+shopRelease+"/rollback", &sent)
	if want := (appspec.Rollback{To: 1, WithData: true, Timeout: time.Minute, HistoryMax: appspec.MaxHistory}); sent != want {
		t.Errorf("sent %+v, want %+v", sent, want)
	}
}

func TestAppOperationResults(t *testing.T) {
	timedOut := finished("new", appspec.OpRollback, 3)
	timedOut.Error, timedOut.TimedOut = "deploy services: timed out", true
	next := appspec.Operation{ID: "next", Type: appspec.OpTest}
	for name, c := range map[string]struct {
		after any
		code  int
		want  string
	}{
		"timed out":               {releaseAt(timedOut, appspec.Superseded, appspec.Deployed, appspec.Failed), 124, "rollback of release shop failed: deploy services: timed out"},
		"succeeded, then another": {releaseAt(next, appspec.Superseded, appspec.Superseded, appspec.Deployed), 0, "REVISION:     3"},
		"failed, then another":    {releaseAt(next, appspec.Superseded, appspec.Deployed, appspec.Failed), 1, "rollback of release shop failed"},
		"removed":                 {http.StatusNotFound, 1, "release shop was removed during the rollback"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newReleaseCluster(t, c.after)
			f.startsOperation("/rollback", appspec.OpRollback, 3)
			f.expectApp(t, "rollback shop", c.code, c.want)
		})
	}
}

func TestAppInterruptLeavesTheOperationRunning(t *testing.T) {
	running := appspec.Operation{ID: "new", Type: appspec.OpRollback, Revision: 3}
	f := newReleaseCluster(t, releaseAt(running, appspec.Superseded, appspec.Deployed, appspec.PendingRollback))
	f.startsOperation("/rollback", appspec.OpRollback, 3)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f.streams = func(http.ResponseWriter, *http.Request, string) bool {
		if len(f.writes()) > 0 {
			cancel()
		}
		return false
	}
	_, stderr, code := f.runContext(ctx, t, "app", "rollback", "shop")
	if code != 130 || !strings.Contains(stderr, "The rollback continues in the background") || len(f.writes()) != 1 {
		t.Errorf("exit %d, sent %v:\n%s", code, f.writes(), stderr)
	}
}

func TestAppUninstallNamesKeptVolumes(t *testing.T) {
	f := newReleaseCluster(t, http.StatusNotFound)
	f.startsOperation("/uninstall", appspec.OpUninstall, 2, "shop_cache", "shop_data")
	f.expectApp(t, "delete shop", 0, "Release shop was uninstalled.", "shoal volume rm shop_cache shop_data\n")
}

func TestAppTestSelectsHooks(t *testing.T) {
	ping := appspec.Step{Type: appspec.StepHook, State: appspec.StepSucceeded, Hook: "shop_ping", Event: appspec.OnTest, Logs: "pong\n"}
	for _, filter := range []string{"name=ping", "name=shop_ping", "!name=query", "name=ping,name=query --filter !name=shop_query"} {
		f := newReleaseCluster(t, releaseAt(finished("new", appspec.OpTest, 2, ping), appspec.Superseded, appspec.Deployed))
		f.startsOperation("/test", appspec.OpTest, 2)
		f.expectApp(t, "test shop --logs --filter "+filter, 0, "Logs of test hook shop_ping (succeeded):\n  pong\n", "1 of 1 tests passed")
		var sent appspec.Test
		f.body(t, "POST "+shopRelease+"/test", &sent)
		if !slices.Equal(sent.Names, []string{"shop_ping"}) {
			t.Errorf("%s selected %v", filter, sent.Names)
		}
	}
}

func TestStackDiffHidesTheValuesOfARelease(t *testing.T) {
	f := shop(t)
	f.canned = map[string][]any{"GET " + shopRelease + "/lookup": {appspec.Lookup{Sensitive: []string{"web:2"}}}}
	stdout, stderr, _ := f.run(t, "stack", "diff", "shop")
	if !strings.Contains(stdout, "- image: web:1\n    + image: (hidden)\n") {
		t.Errorf("stack diff printed:\n%s%s", stdout, stderr)
	}
}

func TestStackDiffHidesNoNames(t *testing.T) {
	f := shop(t)
	f.canned = map[string][]any{"GET " + shopRelease + "/lookup": {appspec.Lookup{Sensitive: []string{"web"}, Names: []string{"shop_web"}}}}
	stdout, stderr, _ := f.run(t, "stack", "diff", "shop")
	if !strings.Contains(stdout, "shop_web") || !strings.Contains(stdout, "image: (hidden):2") {
		t.Errorf("stack diff printed:\n%s%s", stdout, stderr)
	}
}
