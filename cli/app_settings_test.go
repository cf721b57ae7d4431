package cli

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api/appspec"
)

func TestAppUpgradeKeepsSettings(t *testing.T) {
	for flags, want := range map[string]string{
		"": "&{[db] [Widget] true}",
		" --connect mq --connect db --skip-crds=false": "&{[db mq] [Widget] false}",
		" --connect= --ignore-kind= --skip-crds=false": "<nil>",
	} {
		f := newReleaseCluster(t)
		stored := &appspec.Settings{Connect: []string{"db"}, IgnoreKinds: []string{"Widget"}, SkipCRDs: true}
		f.canned["GET "+shopRelease+"/revisions/2"] = []any{appspec.Content{Settings: stored}}
		f.canned["POST "+shopRelease] = []any{appspec.Result{}}
		f.expectApp(t, "upgrade shop "+helloChart+" --dry-run"+flags, 0)
		var sent appspec.Deploy
		f.body(t, "POST "+shopRelease, &sent)
		if got := fmt.Sprint(sent.Content.Settings); got != want {
			t.Errorf("%q: settings %s, want %s", flags, got, want)
		}
		for _, s := range append(sent.Content.Spec.Services, sent.Content.Hooks[0].Service) {
			if got := fmt.Sprint(s.TaskTemplate.Networks); strings.Contains(got, "db_default") != strings.Contains(want, "db") {
				t.Errorf("%q: %s has networks %s", flags, s.Name, got)
			}
		}
	}
}

func TestAppForgetsTheValuesOfAnUndoneInstall(t *testing.T) {
	f, op := newReleaseCluster(t), finished("old", appspec.OpInstall, 2)
	op.RolledBack = true
	f.canned["GET "+shopRelease] = []any{releaseAt(op, appspec.Failed, appspec.Failed)}
	f.canned["POST "+shopRelease] = []any{appspec.Result{}}
	f.expectApp(t, "upgrade -i shop "+helloChart+" --dry-run --wait=hookOnly", 0)
	var sent appspec.Deploy
	f.body(t, "POST "+shopRelease, &sent)
	if sent.Content.Values != "" || sent.Wait != appspec.WaitNever {
		t.Errorf("sent values %q, wait %q", sent.Content.Values, sent.Wait)
	}
}
