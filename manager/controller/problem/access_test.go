package problem_test

import (
	"time"

	"shoal/api/access"
	"shoal/api/imagespec"
	"shoal/api/notify"
	"shoal/api/quotaspec"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func accessScenarios() []scenario {
	setQuota := func(tasks int64) func(*cluster) {
		return func(c *cluster) {
			other, revision := statetest.Service("other", 1)
			c.Put(other, revision, statetest.Task("t2", "other", 1, "n1"))
			c.Put(&state.Quota{Spec: quotaspec.Spec{Name: "all", Limits: quotaspec.Amounts{Tasks: tasks}}})
		}
	}
	setLogin := func(failure imagespec.LoginFailure) func(*cluster) {
		return func(c *cluster) {
			c.Put(&state.RegistryLogin{Spec: imagespec.LoginSpec{Registry: "registry.example", Username: "deploy"}, Failure: failure})
		}
	}
	return []scenario{{
		name: "quota", kind: notify.QuotaExceeded, check: "quotas", needsLevel4: true, delay: 2 * time.Minute, raise: setQuota(1), repair: setQuota(2),
	}, {
		name: "refused login", kind: notify.RegistryFailing, check: "registries", needsLevel4: true,
		raise:  setLogin(imagespec.LoginFailure{Error: "registry registry.example rejected the user name or the password", Refused: true}),
		repair: setLogin(imagespec.LoginFailure{}),
	}, {
		name: "deleted tag", kind: notify.ImageFailing, check: "registries", audience: "shop", needsLevel4: true, delay: 24 * time.Hour,
		raise: func(c *cluster) {
			failure := state.TagFailure{Error: "registry docker.io does not have this tag", Since: time.Now()}
			c.Put(&state.FollowedTag{Stack: "shop", Image: "web:1", CheckFailure: failure})
		},
		repair: func(c *cluster) { c.Put(&state.FollowedTag{Stack: "shop", Image: "web:1"}) },
	}, {
		name: "restored token", kind: notify.AccessUnconfirmed, check: "access", needsLevel4: true,
		raise: func(c *cluster) {
			c.Put(&state.Credential{ID: "ci", Hash: "1", Identity: access.Identity{Name: "ci"}})
			restored := *c.View().Cluster()
			restored.Era = uint64(c.View().Credential("ci").CreatedAt.Unix())
			c.Put(&restored)
		},
		repair: func(c *cluster) { c.Apply(lineage.PlanConfirmation(c.View())...) },
	}}
}
