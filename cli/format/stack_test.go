package format

import (
	"bytes"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

func stackService(name, image string, env ...string) stackspec.Service {
	var s stackspec.Service
	s.Name, s.TaskTemplate.ContainerSpec = name, &swarm.ContainerSpec{Image: image, Env: env}
	s.RegistryAuth = "never shown"
	return s
}

func shopSpecs() (old, now stackspec.Spec) {
	config := func(text string) swarm.ConfigSpec {
		return swarm.ConfigSpec{Annotations: swarm.Annotations{Name: "shop_site"}, Data: []byte(text)}
	}
	secret := swarm.SecretSpec{Annotations: swarm.Annotations{Name: "shop_key"}, Data: []byte("never shown")}
	old = stackspec.Spec{
		Services: []stackspec.Service{stackService("shop_cache", "cache:1"), stackService("shop_db", "db:1"), stackService("shop_web", "web:1", "A=1", "DB=postgres://u:p4ss@db/x?a=b")},
		Networks: []network.CreateRequest{{Name: "shop_back"}}, Configs: []swarm.ConfigSpec{config("listen 80\nworkers 2\n")}, Secrets: []swarm.SecretSpec{secret},
	}
	secret.Labels = map[string]string{"new": "yes"}
	now = stackspec.Spec{
		Services: []stackspec.Service{stackService("shop_db", "db:1"), stackService("shop_mail", "mail:1"), stackService("shop_web", "web:2", "A=1", "API_TOKEN=t0ken", "DB=postgres://u:other@db/x?a=b")},
		Networks: []network.CreateRequest{{Name: "shop_back"}, {Name: "shop_front"}}, Configs: []swarm.ConfigSpec{config("listen 81\nworkers 2\n")}, Secrets: []swarm.SecretSpec{secret},
	}
	return old, now
}

func TestStackLists(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	old, spec := shopSpecs()
	stacks := StackRows([]stackspec.Stack{
		{Name: "shop10", Phase: stackspec.Deployed, Services: make([]stackspec.Progress, 1)},
		{Name: "shop2", Revision: 3, Phase: stackspec.Failed, Message: "no such image", UpdatedAt: now.Add(-time.Hour), Services: make([]stackspec.Progress, 12)},
	}, now)
	revisions := StackRevisionRows([]stackspec.Revision{
		{Number: 3, CreatedAt: now.Add(-time.Minute), Current: true, RollbackTo: 1, Outcome: stackspec.Deployed, Spec: old},
		{Number: 2, CreatedAt: now.Add(-time.Hour), Outcome: stackspec.RolledBack, Spec: spec},
		{Number: 1, CreatedAt: now.Add(-2 * time.Hour), Outcome: stackspec.Deployed, Spec: old},
	}, now)
	var out bytes.Buffer
	for _, form := range []string{"", "json", "table {{.Name}} {{.Phase}} {{.Message}}"} {
		if err := Write(&out, Stacks(), form, false, stacks); err != nil {
			t.Fatal(err)
		}
	}
	if err := Write(&out, Stacks(), "", true, stacks); err != nil {
		t.Fatal(err)
	}
	if err := Write(&out, StackRevisions(), "", false, revisions); err != nil {
		t.Fatal(err)
	}
	golden(t, "stack-lists", out.String())
}

func TestStackDiff(t *testing.T) {
	old, now := shopSpecs()
	var out bytes.Buffer
	old, now = specdiff.Masker{}.Specs(old, now)
	if err := WriteStackDiff(&out, "stack shop: revision 1 to 2", old, now); err != nil {
		t.Fatal(err)
	}
	golden(t, "stack-diff", out.String())
}

func TestPlan(t *testing.T) {
	old, now := shopSpecs()
	pinned := func(name, digit string) *stackspec.Service {
		s := stackService(name, "db:1@sha256:"+string(bytes.Repeat([]byte(digit), 64)))
		return &s
	}
	plan := stackspec.Plan{Stack: "shop", Revision: 2, Changed: true, Actions: []stackspec.Action{
		{Kind: "service", Name: "shop_cache", Action: stackspec.Remove, Old: &old.Services[0]},
		{Kind: "service", Name: "shop_db", Action: stackspec.Recreate, Old: pinned("shop_db", "a"), New: pinned("shop_db", "b"), Nodes: []string{"h1"}},
		{Kind: "service", Name: "shop_mail", Action: stackspec.Create, New: &now.Services[1], Pending: "no suitable node (insufficient memory on 3 nodes)"},
		{Kind: "service", Name: "shop_web", Action: stackspec.Recreate, Old: &old.Services[2], New: &now.Services[2], Nodes: []string{"h2", "h1", "h2"}},
		{Kind: "network", Name: "shop_back", Action: stackspec.Keep},
		{Kind: "network", Name: "shop_front", Action: stackspec.Create},
		{Kind: "secret", Name: "shop_key", Action: stackspec.Update},
		{Kind: "config", Name: "shop_site", Action: stackspec.Recreate},
	}}
	plan = specdiff.Masker{}.Plan(plan)
	var out bytes.Buffer
	for _, p := range []stackspec.Plan{plan, {Stack: "shop", Revision: 2}} {
		if err := WritePlan(&out, p); err != nil {
			t.Fatal(err)
		}
	}
	WriteDone(&out, plan)
	if err := Write(&out, Table{}, "json", false, []stackspec.Plan{PlainPlan(plan)}); err != nil {
		t.Fatal(err)
	}
	golden(t, "stack-plan", out.String())
}

func TestStackHistoryNamesWhatTheDeployChanged(t *testing.T) {
	old, spec := shopSpecs()
	for want, changes := range map[string][]string{
		"shop_db":           {"service shop_db: variable A, variable B"},
		"a, b, key, 6 more": {"services a, b: new build", "secret key: added", "config c: changed", "and 5 more"},
	} {
		rows := StackRevisionRows([]stackspec.Revision{{Number: 2, Spec: spec, Changes: changes}, {Number: 1, Spec: old}}, time.Now())
		if rows[0].Changed != want {
			t.Errorf("got %q, want %q", rows[0].Changed, want)
		}
	}
}
