package problem_test

import (
	"time"

	"shoal/api/access"
	"shoal/api/notify"
	"shoal/api/quotaspec"
	"shoal/manager/internal/rules/lineage"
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
	return []scenario{{
		name: "quota", kind: notify.QuotaExceeded, check: "quotas", needsLevel4: true, delay: 2 * time.Minute, raise: setQuota(1), repair: setQuota(2),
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
