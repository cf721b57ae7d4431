package pages

import (
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/api/quotaspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestDestructiveActionsNeedTheName(t *testing.T) {
	c := newShop(t, "shop")
	before := c.store.Updates()
	for _, path := range []string{
		"/stacks/shop/stop", "/stacks/shop/remove", "/stacks/shop/uninstall", "/volumes/shop/restore",
		"/secrets/shop/remove", "/tokens/shop/revoke", "/notifications/shop/remove", "/secrets/shop/set", "/routes/shop/maintenance-on",
	} {
		c.post(path, url.Values{"confirm": {"sho"}}).expect(http.StatusBadRequest, "type the name shop")
	}
	if c.store.Updates() != before {
		t.Error("the state has changed")
	}
}

func TestAnEditAppliesOnlyThePlanThatWasShown(t *testing.T) {
	c := newShop(t, "shop")
	web := func() *state.Service { return c.store.View().Service("web") }
	form := url.Values{"set": {"NOTE=a=b\r\n\r\nNEW=\r\n"}, "unset": {"DSN"}}
	c.post("/services/web/edit", form).expect(http.StatusOK, `name="version" value="`+web().Version.String(), "overwrites").without("sensitive-value")
	form.Set("version", web().Version.String())
	c.post("/services/web/restart", nil).expect(http.StatusOK)
	before := c.store.Updates()
	c.post("/services/web/edit", form).expect(http.StatusOK, "nothing was applied")
	form.Set("version", web().Version.String())
	for _, bad := range []url.Values{{}, {"set": {"export A=b"}}, {"set": {"=b"}}, {"unset": {"NOT"}}, {"image": {"Web 1"}}, {"memory": {"lots"}}, {"cpus": {"NaN"}}} {
		bad.Set("version", form.Get("version"))
		c.post("/services/web/edit", bad).expect(http.StatusBadRequest)
	}
	if c.store.Updates() != before {
		t.Fatal("the state has changed")
	}
	c.post("/services/web/edit", form).expect(http.StatusOK, "Updating web")
	if env := web().Spec.TaskTemplate.ContainerSpec.Env; !slices.Equal(env, []string{"DB_PASSWORD=password-of-web:2", "NOTE=a=b", "NEW="}) {
		t.Errorf("the variables are %q", env)
	}
}

func TestAnEditShowsVariablesAndPlansLimitsAgainstQuotas(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/services/web/variables").expect(http.StatusOK, "NOTE=", "DB_PASSWORD=").without("password-of-web", "sensitive-value")
	c.store.Put(&state.Quota{Spec: quotaspec.Spec{Name: "shop", Stacks: []string{"shop"}, Limits: quotaspec.Amounts{MemoryBytes: 1 << 30}}})
	before := c.store.Updates()
	c.post("/services/web/edit", url.Values{"memory": {"2G"}}).expect(http.StatusConflict, "quota")
	form := url.Values{"memory": {"128M"}, "cpus": {"0.5"}}
	c.post("/services/web/edit", form).expect(http.StatusOK, "memory: 128M", "0.5")
	if c.store.Updates() != before {
		t.Fatal("a plan has changed the state")
	}
	form.Set("version", c.store.View().Service("web").Version.String())
	c.post("/services/web/edit", form).expect(http.StatusOK, "Updating web")
	if got := limitsOf(c.store.View().Service("web").Spec.TaskTemplate); got.MemoryBytes != 128<<20 || got.NanoCPUs != 5e8 {
		t.Errorf("the limits are %+v", got)
	}
}

func TestASecretKeepsItsLines(t *testing.T) {
	c := newShop(t, "shop")
	c.post("/secrets", url.Values{"name": {"key"}, "value": {" hunter\r\ntwo\r\n"}}).expect(http.StatusOK).without("hunter")
	if data := string(c.store.View().SecretByName("key").Spec.Data); data != " hunter\ntwo\n" {
		t.Errorf("the secret is %q", data)
	}
	c.get("/secrets").expect(http.StatusOK, "/secrets/key/set").without("hunter")
}

func TestSyncOfAGitSource(t *testing.T) {
	c := newShop(t, "shop")
	c.store.Put(&state.GitSource{Spec: gitspec.Spec{Stack: "blog"}})
	c.get("/stacks/shop").expect(http.StatusOK).without("git sync")
	token := &state.Credential{ID: "token", Identity: access.Identity{Name: "shoal-git-shop"}}
	c.store.Put(token, &state.GitSource{Spec: gitspec.Spec{Stack: "shop"}, CredentialID: token.ID, Confirmed: true})
	c.get("/stacks/shop").expect(http.StatusOK, "shoal git sync shop", "is not running")
	c.post("/stacks/shop/sync", nil).expect(http.StatusOK)
	if n := c.store.View().GitSource("shop").Status.SyncsRequested; n != 1 {
		t.Errorf("%d syncs were requested", n)
	}
}

func TestAViewerGetsNoForm(t *testing.T) {
	c := newShop(t, "shop")
	c.setRights(access.Rights{Role: access.Viewer})
	for _, path := range []string{"/stacks/shop", "/services/web", "/secrets", "/volumes/v1", "/routes"} {
		c.get(path).expect(http.StatusOK).without("hx-post", "/tokens", "/notifications", "/backups")
	}
	c.get("/catalog").expect(http.StatusNotFound)
}

func TestAnApplicationIsAsSafeAsItsOldestGoodBackup(t *testing.T) {
	now := time.Now()
	damaged := &volumespec.BackupStatus{VerifyError: "damaged", Verified: volumespec.Backup{TakenAt: now.Add(-time.Hour)}}
	a := &application{}
	addBackups(map[string]*application{"db": a, "web": a}, []volumespec.Volume{
		{Services: []string{"db"}, BackupAt: now, Backups: damaged},
		{Services: []string{"web"}, BackupAt: now},
		{Services: []string{"db", "web"}},
		{Services: []string{"other"}},
		{Ref: "logs", Services: []string{"web"}, BackupAt: now.Add(-2 * time.Hour)},
	}, []volumespec.Operation{{Volumes: []string{"logs"}, CreatedAt: now, Done: true, Check: volumespec.CheckStartFailed}})
	if !a.BackupAt.Equal(damaged.Verified.TakenAt) || a.WithoutBackup != 2 || a.WithoutSchedule != 1 {
		t.Errorf("got %+v", a)
	}
}

func TestAStoppedServiceGetsNoPlan(t *testing.T) {
	c := newShop(t, "shop")
	web := *c.store.View().Service("web")
	web.Stopped = true
	c.store.Put(&web)
	c.get("/services/web").expect(http.StatusOK, ">stopped<", "Start its stack first").without("/web/scale")
	c.post("/services/web/edit", url.Values{"set": {"A=1"}}).expect(http.StatusBadRequest, "Stack shop is stopped")
}
