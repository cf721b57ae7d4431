package cli

import (
	"net/http"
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
	stdout := f.expectApp(t, "upgrade shop "+helloChart+" -i --snapshot --set version=7 -o json", 0, `"Notes": "Log in with`)
	if !strings.HasPrefix(stdout, "{") {
		t.Errorf("progress is mixed with the JSON:\n%s", stdout)
	}
	var sent appspec.Deploy
	f.body(t, "POST "+shopRelease, &sent)
	if !sent.Install || !sent.Atomic || sent.Snapshot || sent.Revision != 1 || len(sent.Content.Hooks) != 2 || !strings.HasPrefix(sent.Content.Notes, "Version 7") {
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
		appspec.Step{Type: appspec.StepSnapshot, State: appspec.StepSucceeded, Revision: 2},
		appspec.Step{Type: appspec.StepHook, State: appspec.StepFailed, Hook: "shop_migrate", Event: appspec.PreUpgrade, Logs: "bad login " + appspec.Hidden},
		appspec.Step{Type: appspec.StepDeploy, State: appspec.StepSucceeded, Revision: 4})
	op.Error, op.RolledBack = "the hook exited with 1", true
	after := releaseAt(op, appspec.Superseded, appspec.Superseded, appspec.Failed, appspec.Deployed)
	after.History[1].Snapshot, after.History[3].RollbackTo = &appspec.Snapshot{}, 2
	f := newReleaseCluster(t, after)
	f.startsOperation("", appspec.OpUpgrade, 3)
	explanation := []string{
		"3. deploy services (rollback)", "Logs of pre-upgrade hook shop_migrate (failed):\n  bad login (hidden)\n",
		"the hook exited with 1", "was not restored", "  shoal app rollback shop 2 --with-data\n",
	}
	f.expectApp(t, "upgrade shop "+helloChart+" --snapshot", 1, append(explanation, "rolled back to revision 2, which is now revision 4")...)
	f.expectApp(t, "status shop", 0, explanation...)
	var sent appspec.Deploy
	f.body(t, "POST "+shopRelease, &sent)
	if sent.Install || !sent.Snapshot || sent.Revision != 3 || !strings.Contains(sent.Content.Values, shopPassword) {
		t.Errorf("sent %+v", sent)
	}
}

func TestAppPreviewsOnlyRequestPlans(t *testing.T) {
	for line, code := range map[string]int{"upgrade --dry-run": 0, "diff --exit-code": 2} {
		f := newReleaseCluster(t)
		f.canned["POST "+shopRelease] = []any{appspec.Result{Plan: &stackspec.Plan{
			Actions:  []stackspec.Action{{Kind: "secret", Name: "shop_login", Action: stackspec.Recreate}},
			Warnings: []string{"weak: " + shopPassword},
		}}}
		f.expectApp(t, line+" shop "+helloChart+" --set password=new-sesame", code,
			"recreate  secret shop_login", "- login: (hidden)", "+ password: (hidden)", "weak: (hidden)")
		var sent appspec.Deploy
		if f.body(t, "POST "+shopRelease, &sent); !sent.Plan {
			t.Errorf("%s started an upgrade", line)
		}
	}
}
