package problem_test

import (
	"context"
	"time"

	"shoal/api/access"
	"shoal/api/gitspec"
	"shoal/api/notify"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

func putSource(c *cluster, status gitspec.Status) {
	token := &state.Credential{ID: "token", Identity: access.Identity{Name: "shoal-git-shop"}}
	c.Put(token, &state.GitSource{Spec: gitspec.Spec{Stack: "shop"}, Status: status, CredentialID: token.ID, Confirmed: true})
}

// askForSources stands for their tasks. A user's requests do not count.
func (c *cluster) askForSources(ctx context.Context) {
	for backoff.Pause(ctx, 2*time.Second) == nil {
		for s := range c.View().GitSources() {
			c.gitContacts.Record(c.View(), s, "user", time.Now())
			if !c.current().isSourceStuck {
				c.gitContacts.Record(c.View(), s, s.CredentialID, time.Now())
			}
		}
	}
}

func gitScenarios() []scenario {
	failing := func(commit string) func(*cluster) {
		return func(c *cluster) {
			putSource(c, gitspec.Status{Failure: gitspec.Failure{Commit: gitspec.Commit{Hash: commit}, Error: "it does not work", Since: time.Now()}})
		}
	}
	repair := func(c *cluster) { putSource(c, gitspec.Status{}) }
	return []scenario{{
		name: "unreadable repository", kind: notify.GitFailing, check: "deploys", audience: "shop", delay: 15 * time.Minute, needsLevel4: true,
		raise: failing(""), repair: repair,
	}, {
		name: "source that does not ask", kind: notify.GitFailing, check: "deploys", audience: "shop", delay: 2 * time.Minute, needsLevel4: true,
		raise: func(c *cluster) {
			c.report(func(r *reports) { r.isSourceStuck = true })
			putSource(c, gitspec.Status{})
		},
		repair: resetReports,
	}, {
		name: "refused commit", kind: notify.DeployFailed, check: "deploys", audience: "shop", needsLevel4: true,
		raise: failing("1a2b3c4"), obscure: failing(""), repair: repair,
	}}
}
