package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/appspec"
	"shoal/api/stackspec"
)

const helloChart = "../integration/testdata/app/hello"

func TestAppInstallResolvesServicesAndHooks(t *testing.T) {
	f := newReleaseCluster(t)
	f.canned["GET "+shopRelease] = []any{http.StatusNotFound, releaseAt(finished("new", appspec.OpInstall, 1), appspec.Deployed)}
	f.startsOperation("", appspec.OpInstall, 1)
	stdout := f.expectApp(t, "upgrade shop "+helloChart+" -i --set version=7 -o json", 0, `"Notes": "Log in with`)
	if !strings.HasPrefix(stdout, "{") {
		t.Errorf("progress is mixed with the JSON:\n%s", stdout)
	}
	var sent appspec.Deploy
	f.body(t, "POST "+shopRelease, &sent)
	if !sent.Install || !sent.Atomic || sent.Revision != 1 || len(sent.Content.Hooks) != 2 || !strings.HasPrefix(sent.Content.Notes, "Version 7") {
		t.Fatalf("sent %+v", sent)
	}
	for _, s := range append(sent.Content.Spec.Services, sent.Content.Hooks[0].Service, sent.Content.Hooks[1].Service) {
		if image := s.TaskTemplate.ContainerSpec.Image; image != "web:1@"+fakeDigest {
			t.Errorf("%s has image %s", s.Name, image)
		}
	}
}

func TestAppFailedUpgradeExplainsWhatRemains(t *testing.T) {
	op := finished("new", appspec.OpUpgrade, 3,
		appspec.Step{Type: appspec.StepHook, State: appspec.StepFailed, Hook: "shop_migrate", Event: appspec.PreUpgrade, Logs: "bad login " + appspec.Hidden},
		appspec.Step{Type: appspec.StepDeploy, State: appspec.StepSucceeded, Revision: 4})
	op.Error, op.RolledBack = "the hook exited with 1", true
	after := releaseAt(op, appspec.Superseded, appspec.Superseded, appspec.Failed, appspec.Deployed)
	after.History[3].RollbackTo = 2
	f := newReleaseCluster(t, after)
	f.startsOperation("", appspec.OpUpgrade, 3)
	explanation := []string{
		"2. deploy services (rollback)", "Logs of pre-upgrade hook shop_migrate (failed):\n  bad login (hidden)\n",
		"the hook exited with 1",
	}
	f.expectApp(t, "upgrade shop "+helloChart, 1, append(explanation, "rolled back to revision 2, which is now revision 4")...)
	f.expectApp(t, "status shop", 0, explanation...)
	var sent appspec.Deploy
	f.body(t, "POST "+shopRelease, &sent)
	if sent.Install || sent.Revision != 3 || !strings.Contains(sent.Content.Values, shopPassword) {
		t.Errorf("sent %+v", sent)
	}
}

func TestAppPrintsTheLogsOfSuccessfulHooks(t *testing.T) {
	const want = "Logs of pre-upgrade hook shop_migrate (succeeded):\n  migrated with (hidden)\n"
	for _, tc := range []struct{ line, path, failure string }{
		{line: "upgrade shop " + helloChart},
		{line: "upgrade shop " + helloChart, failure: "a later step failed"},
		{line: "rollback shop -o json", path: "/rollback"},
	} {
		op := finished("new", appspec.OpUpgrade, 3,
			appspec.Step{Type: appspec.StepHook, State: appspec.StepSucceeded, Hook: "shop_migrate", Event: appspec.PreUpgrade, Logs: "migrated with " + appspec.Hidden},
			appspec.Step{Type: appspec.StepHook, State: appspec.StepSucceeded, Hook: "shop_silent", Event: appspec.PreUpgrade})
		op.Error = tc.failure
		f := newReleaseCluster(t, releaseAt(op, appspec.Superseded, appspec.Superseded, appspec.Deployed))
		f.startsOperation(tc.path, appspec.OpUpgrade, 3)
		stdout, stderr, code := f.run(t, strings.Fields("app "+tc.line)...)
		if (code == 0) != (tc.failure == "") {
			t.Errorf("%+v: exit %d:\n%s", tc, code, stderr)
		}
		if !strings.Contains(stderr, want) || strings.Count(strings.ToLower(stdout+stderr), "logs of") != 1 {
			t.Errorf("%+v: want only %q on standard error, got:\n%s%s", tc, want, stdout, stderr)
		}
	}
}

func TestAppPreviewsOnlyRequestPlans(t *testing.T) {
	for line, code := range map[string]int{"upgrade --dry-run": 0, "diff --exit-code": 2} {
		f := newReleaseCluster(t)
		f.canned["POST "+shopRelease] = []any{appspec.Result{Plan: &stackspec.Plan{
			Actions:  []stackspec.Action{{Kind: "secret", Name: "shop_login", Action: stackspec.Recreate}},
			Warnings: []string{"weak: " + shopPassword},
		}}}
		f.expectApp(t, line+" shop "+helloChart+" --reset-values --set password=new-sesame", code,
			"recreate  secret shop_login", "- login: (hidden)", "+ password: (hidden)", "weak: (hidden)")
		var sent appspec.Deploy
		if f.body(t, "POST "+shopRelease, &sent); !sent.Plan {
			t.Errorf("%s started an upgrade", line)
		}
	}
}

func TestAppWarnsOnceForEachImage(t *testing.T) {
	f := newReleaseCluster(t)
	f.registry = func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusBadRequest, "no route to host") }
	f.canned["POST "+shopRelease] = []any{appspec.Result{Plan: &stackspec.Plan{}}}
	_, stderr, code := f.run(t, "app", "upgrade", "shop", helloChart, "--dry-run")
	if code != 0 || strings.Count(stderr, "could not be accessed on a registry to record") != 1 {
		t.Errorf("exit %d, stderr:\n%s", code, stderr)
	}
}

func TestAppHelmHabits(t *testing.T) {
	f := newReleaseCluster(t)
	f.canned["POST "+shopRelease] = []any{appspec.Result{Plan: &stackspec.Plan{}}}
	f.expectApp(t, "upgrade shop "+helloChart+" --dry-run --wait-for-jobs --cleanup-on-fail --create-namespace", 0)
	for _, line := range []string{"install shop " + helloChart + " -n prod", "ls --namespace=prod", "get values shop -n prod", "template -n prod " + helloChart} {
		f.expectApp(t, line, 125, "release names are cluster-wide")
	}
	if stdout, stderr, _ := f.run(t, "app", "get", "all", "shop"); !strings.Contains(stdout, shopPassword) || !strings.Contains(stdout, "\nMANIFEST:\n") {
		t.Errorf("get all printed:\n%s%s", stdout, stderr)
	}
}

func TestAppSplitsValuesFilesAtCommas(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.yaml": "version: 6", "b,c.yaml": "version: 7"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := newReleaseCluster(t)
	f.canned["POST "+shopRelease] = []any{appspec.Result{Plan: &stackspec.Plan{}}}
	_, stderr, _ := f.run(t, "app", "upgrade", "shop", helloChart, "--dry-run", "--reset-values", "-f", dir+`/a.yaml,"`+dir+`/b,c.yaml"`)
	var sent appspec.Deploy
	if f.body(t, "POST "+shopRelease, &sent); sent.Content.Values != "version: 7\n" {
		t.Errorf("values %q, stderr %q", sent.Content.Values, stderr)
	}
}
