package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func TestHooksRunInOrder(t *testing.T) {
	run(t, func(c *cluster) {
		hooks := []part{
			migration("job:m"), hook("late", "job", 5, appspec.PreUpgrade), hook("early", "job", -5, appspec.PreUpgrade),
			hook("after", "job", 0, appspec.PostInstall, appspec.PostUpgrade, appspec.PostRollback), hook("undo", "job", 0, appspec.PreRollback),
			hook("dump", "job", 0, appspec.PreDelete), hook("notify", "job", 0, appspec.PostDelete), hook("check", "job", 0, appspec.OnTest),
		}
		c.succeeds("", c.deploy(chart("web:1", hooks...)))
		c.equal("install", c.starts(), "db=db:1 migrate=job:m web=web:1 after=job")
		c.succeeds("", c.deploy(chart("web:2", hooks...)))
		c.equal("upgrade", c.starts(), "early=job migrate=job:m late=job web=web:2 after=job")
		c.equal("target", fmt.Sprint(c.succeeds("/rollback", appspec.Rollback{}).RollbackTo), "1")
		c.equal("rollback", c.starts(), "undo=job web=web:1 after=job")
		c.succeeds("", c.deploy(chart("web:3", hooks...), func(d *appspec.Deploy) { d.NoHooks = true }))
		c.equal("upgrade without hooks", c.starts(), "web=web:3")
		c.equal("history", c.history(), "1:superseded 2:superseded 3:superseded 4:deployed")
		c.equal("services", c.services(), "db=db:1 web=web:3")

		c.succeeds("/uninstall", appspec.Uninstall{})
		c.equal("uninstall", c.starts(), "dump=job notify=job")
		c.equal("stacks", fmt.Sprint(c.store.View().StackNames()), "[]")
	})
}

func TestFailedHookRollsBackAndKeepsItsLogs(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", password("shop_pw", "first-password"))))
		c.starts()
		op := c.fails("", c.deploy(chart("web:2", migration("broken"), password("shop_pw", "second-password"))), "pre-upgrade hook shop_migrate", "non-zero exit (3)")
		c.equal("rolled back, timed out", fmt.Sprint(op.RolledBack, op.TimedOut), "true false")
		c.equal("history", c.history(), "1:superseded 2:failed 3:deployed")
		c.equal("containers", c.starts(), "migrate=broken")
		c.equal("services", c.services(), "db=db:1 web=web:1")
		c.equal("secret", string(c.store.View().SecretByName("shop_pw").Spec.Data), "first-password")
		c.equal("logs", get[appspec.Release](c, shop).History[1].FailedHook.Logs, "DSN=db://shop:(hidden)@db\n")
	})
}

func TestStoredLogsHideSecretsFromOutsideTheChart(t *testing.T) {
	run(t, func(c *cluster) {
		external := func(content *appspec.Content) { content.Spec.Secrets, content.Sensitive = nil, nil }
		secret := swarm.SecretSpec{Name: "db_pw", Data: []byte("external-password")}
		c.ok(c.request(http.MethodPost, "/secrets/create", secret, nil))
		c.succeeds("", c.deploy(chart("web:1")))
		c.fails("", c.deploy(chart("web:2", migration("broken"), password("db_pw", "external-password"), external)), "pre-upgrade hook")
		c.equal("logs", get[appspec.Release](c, shop).History[1].FailedHook.Logs, "DSN=db://shop:(hidden)@db\n")
	})
}

func TestFailedUpgrades(t *testing.T) {
	const rolledBack, restored = "1:superseded 2:failed 3:deployed", "db=db:1 web=web:1"
	timeout := func(d *appspec.Deploy) { d.Timeout = time.Minute }
	unschedulable := func(c *appspec.Content) {
		c.Spec.Services[0].TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==none"}}
	}
	for name, tc := range map[string]struct {
		content                  appspec.Content
		option                   func(*appspec.Deploy)
		cause, history, services string
	}{
		"broken service":  {chart("broken", database("extra", "db:1")), timeout, "deploy services: service shop_web", rolledBack, restored},
		"no node":         {chart("web:2", unschedulable), timeout, "timed out after 1m0s: service shop_web", rolledBack, restored},
		"endless hook":    {chart("web:2", migration("endless")), timeout, "hook shop_migrate: timed out after 1m0s", rolledBack, restored},
		"hook afterwards": {chart("web:2", hook("smoke", "broken", 0, appspec.PostUpgrade)), timeout, "post-upgrade hook shop_smoke", rolledBack, restored},
		"not atomic":      {chart("broken"), notAtomic, "service shop_web", "1:deployed 2:failed", "db=db:1 web=broken"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.succeeds("", c.deploy(chart("web:1")))
				op := c.fails("", c.deploy(tc.content, tc.option), tc.cause)
				c.equal("timed out", fmt.Sprint(op.TimedOut), fmt.Sprint(strings.Contains(tc.cause, "timed out")))
				c.equal("history", c.history(), tc.history)
				c.equal("services", c.services(), tc.services)
				c.equal("drift", fmt.Sprint(get[stackspec.Plan](c, shop+"/drift").Changed), fmt.Sprint(false))

				if strings.HasSuffix(tc.history, ":deployed") {
					c.refused(shop+"/rollback", appspec.Rollback{}, "no earlier revision that succeeded and differs")
				} else {
					c.succeeds("/rollback", appspec.Rollback{})
				}
				c.equal("services after a rollback", c.services(), restored)
			})
		})
	}
}

func TestLogsOfAFailedServiceOutlastTheRollback(t *testing.T) {
	for _, timeout := range []time.Duration{0, 10 * time.Second} {
		run(t, func(c *cluster) {
			content := chart("web:1", database("zoo", "broken"))
			content.Spec.Services[0].DependsOn[0] = api.Dependency{Service: "shop_zoo", Condition: api.Completed}
			content.Spec.Services[2].TaskTemplate.ContainerSpec.Env = []string{"CAUSE=this"}
			op := c.fails("", c.deploy(content, func(d *appspec.Deploy) { d.Timeout = timeout }), "service shop_zoo")
			c.equal("logs", op.Steps[0].Logs, "CAUSE=this\n")
		})
	}
}

func TestFailedRollbackEnds(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", hook("undo", "broken", 0, appspec.PreRollback))))
		op := c.fails("", c.deploy(chart("broken")), "service shop_web", "; then pre-rollback hook shop_undo")
		c.equal("rolled back", fmt.Sprint(op.RolledBack), "false")
		c.equal("history", c.history(), "1:deployed 2:failed 3:failed")
		c.succeeds("/rollback", appspec.Rollback{NoHooks: true})
		c.equal("services", c.services(), "db=db:1 web=web:1")
	})
}

func TestFailedInstallIsRemovedButKeepsPasswords(t *testing.T) {
	run(t, func(c *cluster) {
		c.locked(func() { c.logsHang = true })
		op := c.fails("", c.deploy(chart("web:1", migration("broken"), password("shop_pw", "generated"))), "pre-install hook")
		c.contains(op.Steps[0].Logs, "cannot read the logs")
		c.equal("history", fmt.Sprint(c.history(), " ", op.RolledBack), "1:failed true")
		c.equal("stacks", fmt.Sprint(c.store.View().StackNames()), "[]")
		c.equal("password", string(get[appspec.Lookup](c, shop+"/lookup").Secrets["shop_pw"]), "generated")
		c.succeeds("", c.deploy(chart("web:1")))
		c.equal("history", c.history(), "1:failed 2:deployed")
	})
}

// The leader is replaced every second, or once at each of several moments.
func TestOperationsSurviveTheLeader(t *testing.T) {
	for _, web := range []string{"web:2", "broken"} {
		for at := 0; at <= 30; at += 2 {
			t.Run(fmt.Sprint(web, "/", at), func(t *testing.T) {
				run(t, func(c *cluster) {
					c.succeeds("", c.deploy(chart("web:1")))
					c.start("", c.deploy(chart(web, migration("job:m"), hook("after", "job", 0, appspec.PostUpgrade))))
					seconds := 0
					op := c.finish(func() {
						if seconds++; seconds == at || at == 0 && seconds < 40 && seconds%3 == 0 {
							c.elect()
						}
					})
					want := map[string]string{"web:2": "1:superseded 2:deployed", "broken": "1:superseded 2:failed 3:deployed"}
					c.equal("history after "+op.Error, c.history(), want[web])
					c.equal("data", c.volume("shop_db"), "1;m;")
					c.equal("snapshots", fmt.Sprint(len(slices.Collect(c.store.View().VolumeSnapshots("")))), "1")
				})
			})
		}
	}
}

func TestCancel(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.refused(shop+"/cancel", nil, "no operation in progress")
		c.start("", c.deploy(chart("web:2", migration("endless"))))
		c.wait(10 * time.Second)
		c.refused(shop, c.deploy(chart("web:3")), "operation in progress (upgrade)")
		c.refused(shop+"/uninstall", appspec.Uninstall{}, "operation in progress")
		c.refused("/shoal/v1/stacks/shop", stackspec.Deploy{Spec: chart("web:3").Spec}, "operation in progress")
		c.contains(fmt.Sprint(c.request(http.MethodDelete, "/shoal/v1/stacks/shop", nil, nil)), "operation in progress")

		hookID := c.store.View().ServiceByName("shop_migrate").ID
		c.ok(c.request(http.MethodPost, shop+"/cancel", nil, nil))
		op := c.finish()
		c.contains(op.Error, "pre-upgrade hook shop_migrate: cancelled; the data was not restored")
		c.equal("history", c.history(), "1:superseded 2:failed 3:deployed")
		for task := range c.store.View().TasksOfService(hookID) {
			if !task.Status.State.Terminal() || task.Status.At.After(op.Steps[1].StartedAt) {
				t.Errorf("the rollback started at %v, but the hook was %v at %v", op.Steps[1].StartedAt, task.Status.State, task.Status.At)
			}
		}
	})
}

func TestRemovedStackIsNotRecreated(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.start("", c.deploy(chart("web:2")))
		c.wait(time.Second)
		c.ok(c.request(http.MethodDelete, "/services/shop_web", nil, nil))
		c.contains(c.finish().Error, "removed by another client")
		c.equal("services", c.services(), "db=db:1")
	})
}

func TestTests(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", hook("good", "job", 0, appspec.OnTest), hook("bad", "broken", 1, appspec.OnTest), password("shop_pw", "hunter2"))))
		op := c.fails("/test", appspec.Test{}, "test hook shop_bad")
		c.equal("logs of the test that passed", op.Steps[0].Logs, "DSN=db://shop:(hidden)@db\n")
		c.succeeds("/test", appspec.Test{Names: []string{"shop_good"}})
		c.refused(shop+"/test", appspec.Test{Names: []string{"other"}}, `no test "other"`)
		c.equal("history", c.history(), "1:deployed")
	})
}

func TestUninstall(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1", hook("dump", "broken", 0, appspec.PreDelete), password("shop_pw", "generated"))
		c.succeeds("", c.deploy(content))
		c.fails("/uninstall", appspec.Uninstall{}, "pre-delete hook shop_dump")
		c.equal("after a failed hook", c.history()+" "+c.services(), "1:deployed db=db:1 web=web:1")

		withoutHooks := appspec.Uninstall{NoHooks: true}
		c.equal("kept volumes", fmt.Sprint(c.succeeds("/uninstall", withoutHooks).Volumes), "[shop_db]")
		c.equal("password", string(get[appspec.Lookup](c, shop+"/lookup").Secrets["shop_pw"]), "generated")
		c.refused(shop+"/rollback", appspec.Rollback{To: 1}, "not found")
		c.succeeds("", c.deploy(content))
		c.equal("after a reinstall", c.history()+" "+c.volume("shop_db"), "1:deployed 1;1;")

		withoutHooks.KeepHistory = true
		c.succeeds("/uninstall", withoutHooks)
		c.succeeds("/rollback", appspec.Rollback{})
		c.equal("after a rollback", c.history()+" "+c.services(), "1:superseded 2:deployed db=db:1 web=web:1")

		withoutHooks.KeepHistory = false
		c.succeeds("/uninstall", withoutHooks)
		c.store.Put(&state.KnownBackup{Backup: volumespec.Backup{ID: "backup", Volume: "shop_db"}})
		c.store.Apply(state.Delete(state.KindPersistentVolume, c.store.View().VolumesOfClaim("shop_db")[0].ID))
		c.wait(time.Second)
		c.equal("password of a backup", string(get[appspec.Lookup](c, shop+"/lookup").Secrets["shop_pw"]), "generated")
		c.store.Apply(state.Delete(state.KindKnownBackup, "backup"))
		c.wait(time.Second)
		if v := c.store.View(); v.Release("shop") != nil || v.ReleaseContent("shop", 1) != nil || v.ReleaseContent("shop", 2) != nil {
			t.Error("the release outlives its volumes")
		}
	})
}

func TestUninstallRunsTheHooksOfTheDeployedRevision(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", hook("dump", "job", 0, appspec.PreDelete))))
		c.fails("", c.deploy(chart("broken"), notAtomic), "service shop_web")
		c.succeeds("/uninstall", appspec.Uninstall{})
		c.contains(c.starts(), "dump=job")
	})
}

func TestFailedPostDeleteHookStillUninstalls(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", hook("notify", "broken", 0, appspec.PostDelete))))
		c.fails("/uninstall", appspec.Uninstall{}, "post-delete hook shop_notify")
		c.equal("result", fmt.Sprint(c.history(), c.store.View().StackNames()), "1:uninstalled[]")
	})
}

func TestTakeOwnership(t *testing.T) {
	run(t, func(c *cluster) {
		c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/shop", stackspec.Deploy{Spec: chart("web:1").Spec}, nil))
		c.wait(time.Minute)
		c.refused(shop, c.deploy(chart("web:1")), "--take-ownership")
		adopt := func(d *appspec.Deploy) { d.TakeOwnership = true }
		op := c.fails("", c.deploy(chart("broken"), adopt), "service shop_web")
		c.equal("after a failure", fmt.Sprint(c.services(), " ", op.RolledBack), "db=db:1 web=web:1 true")
		result := c.succeeds("/uninstall", appspec.Uninstall{})
		c.contains(fmt.Sprint(result.Volumes, result.Warnings), "[] [stack shop does not belong to the release")
		c.equal("a stack that was never adopted", c.services(), "db=db:1 web=web:1")

		c.starts()
		c.succeeds("", c.deploy(chart("web:1"), adopt))
		c.equal("containers", c.starts(), "")
		c.succeeds("/uninstall", appspec.Uninstall{})
		c.equal("services", c.services(), "")
	})
}

func TestDrift(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/shop", stackspec.Deploy{Spec: chart("web:9").Spec}, &plan))
		c.contains(strings.Join(plan.Warnings, "\n"), "belongs to a release")
		plan = get[stackspec.Plan](c, shop+"/drift")
		web := plan.Actions[1]
		c.equal("drift", fmt.Sprint(plan.Changed, " ", web.Old.TaskTemplate.ContainerSpec.Image, " ", web.New.TaskTemplate.ContainerSpec.Image), "true web:9 web:1")
		c.succeeds("", c.deploy(chart("web:1")))
		c.equal("services", c.services(), "db=db:1 web=web:1")
	})
}

func TestContentIsAuditedAndHasNoCredentials(t *testing.T) {
	run(t, func(c *cluster) {
		first := chart("web:1", password("shop_old", "old-password"))
		first.Spec.Services[0].RegistryAuth = "e30="
		c.succeeds("", c.deploy(first))
		c.succeeds("", c.deploy(chart("web:2", password("shop_new", "new-password"))))
		if c.store.View().SecretByName("shop_old") != nil {
			t.Error("a secret that the chart no longer has was not removed")
		}
		content := get[appspec.Content](c, shop+"/revisions/1")
		c.equal("content", content.Values+content.Spec.Services[1].RegistryAuth, "image: web:1")
		c.equal("lookup", fmt.Sprintf("%s", get[appspec.Lookup](c, shop+"/lookup").Secrets), "map[shop_new:new-password shop_old:old-password]")
		c.equal("audit", strings.Join(c.audit, "; "), "read values of release shop, revision 1; read secrets of release shop")
		c.equal("sensitive", fmt.Sprint(get[appspec.Lookup](c, shop+"/lookup").Sensitive), "[new-password old-password]")
		c.succeeds("/rollback", appspec.Rollback{})
		c.equal("secret", string(c.store.View().SecretByName("shop_old").Spec.Data), "old-password")
	})
}

func TestDetailsAreMaskedAndNotAudited(t *testing.T) {
	run(t, func(c *cluster) {
		content := chart("web:1", password("shop_pw", "hunter2"))
		content.Notes = "Log in with hunter2"
		c.succeeds("", c.deploy(content))
		c.ok(c.request(http.MethodDelete, "/services/shop_web", nil, nil))
		details := get[appspec.Details](c, shop+"/revisions/1/details")
		c.equal("notes", details.Notes, "Log in with (hidden)")
		c.contains(fmt.Sprintf("%+v", details.Services), "Name:shop_db Converged:true", "Name:shop_web Converged:false Failed:true")
		c.equal("audit", strings.Join(c.audit, "; "), "")
	})
}

func TestObjectsThatAHookUsesAreNotPruned(t *testing.T) {
	run(t, func(c *cluster) {
		first := chart("web:1", password("shop_pw", "hunter2"))
		first.Spec.Networks = append(first.Spec.Networks, network.CreateRequest{Name: "shop_tests"}, network.CreateRequest{Name: "shop_unused"})
		c.succeeds("", c.deploy(first))

		external := chart("web:2", hook("check", "job", 0, appspec.OnTest), password("shop_pw", "hunter2"))
		external.Spec.Secrets, external.Spec.Services[0].TaskTemplate.ContainerSpec.Secrets = nil, nil
		external.Hooks[0].Service.TaskTemplate.Networks[0].Target = "shop_tests"
		c.succeeds("", c.deploy(external))
		c.equal("networks", fmt.Sprint(get[stackspec.Stack](c, "/shoal/v1/stacks/shop").Networks), "[shop_default shop_tests]")
		c.succeeds("/test", appspec.Test{})
	})
}

func TestHistoryIsLimited(t *testing.T) {
	run(t, func(c *cluster) {
		limit := func(d *appspec.Deploy) { d.HistoryMax, d.Atomic = 2, false }
		c.succeeds("", c.deploy(chart("web:1"), limit))
		for range 3 {
			c.fails("", c.deploy(chart("web:2", migration("broken")), notAtomic), "hook")
		}
		c.equal("history", c.history(), "1:deployed 3:failed 4:failed")
		c.contains(fmt.Sprint(c.request(http.MethodGet, shop+"/revisions/2", nil, nil)), "not found")
	})
}

func TestRefusals(t *testing.T) {
	run(t, func(c *cluster) {
		for _, path := range []string{"/rollback", "/uninstall", "/test", "/cancel"} {
			c.refused(shop+path, struct{}{}, "not found")
		}
		c.refused(shop, c.deploy(chart("web:1"), func(d *appspec.Deploy) { d.Install = false }), "not found")
		c.refused("/shoal/v1/releases/a%20b", c.deploy(chart("web:1")), "invalid stack name")

		before := c.store.View().Index()
		planned := c.start("", c.deploy(chart("web:1", migration("job")), func(d *appspec.Deploy) { d.Plan = true }))
		c.equal("plan", fmt.Sprint(planned.Operation.Steps, c.store.View().Index()-before), "[pre-install hook shop_migrate deploy services] 0")

		c.succeeds("", c.deploy(chart("web:1")))
		c.refused("/shoal/v1/releases/SHOP", appspec.Deploy{Install: true, Revision: 1}, "release shop already exists")
		c.refused(shop+"/rollback", appspec.Rollback{}, "no earlier revision")
		c.refused(shop+"/rollback", appspec.Rollback{To: 7}, "revision 7 of release shop not found")
		c.refused(shop+"/rollback", appspec.Rollback{To: 1, WithData: true}, "has no snapshot")
		for want, edit := range map[string]func(*appspec.Deploy, *appspec.Hook){
			"already exists":          func(d *appspec.Deploy, _ *appspec.Hook) { d.Install = true },
			"rendered for revision 1": func(d *appspec.Deploy, _ *appspec.Hook) { d.Revision = 1 },
			"invalid Timeout":         func(d *appspec.Deploy, _ *appspec.Hook) { d.Timeout = -1 },
			"invalid HistoryMax":      func(d *appspec.Deploy, _ *appspec.Hook) { d.HistoryMax = 101 },
			"invalid Description":     func(d *appspec.Deploy, _ *appspec.Hook) { d.Description = "\x1b[2J" },
			"unknown event":           func(_ *appspec.Deploy, h *appspec.Hook) { h.Events[0] = "later" },
			"must be a job":           func(_ *appspec.Deploy, h *appspec.Hook) { h.Service.Mode = swarm.ServiceMode{} },
			"cannot have a schedule":  func(_ *appspec.Deploy, h *appspec.Hook) { h.Service.Job = &jobspec.Policy{Cron: []string{"@daily"}} },
			"requires network other":  func(_ *appspec.Deploy, h *appspec.Hook) { h.Service.TaskTemplate.Networks[0].Target = "other" },
			"defined twice":           func(_ *appspec.Deploy, h *appspec.Hook) { h.Service.Name = "shop_web" },
			"which is a hook": func(d *appspec.Deploy, h *appspec.Hook) {
				d.Content.Spec.Services[0].DependsOn = []api.Dependency{{Service: h.Service.Name, Condition: api.Started}}
			},
		} {
			d := c.deploy(chart("web:2", migration("job")))
			edit(&d, &d.Content.Hooks[0])
			c.refused(shop, d, want)
		}
	})
}
