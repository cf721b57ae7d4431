package problem

import (
	"strings"
	"time"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
)

// quotaGrace leaves time to undo an emergency's rollback, or to follow a lower quota.
const quotaGrace = time.Minute

func exceededQuotas(f facts) (found []condition) {
	for q := range f.view.Quotas() {
		name := q.Spec.Name
		if limits := quota.Excess(f.view, q.Spec); len(limits) > 0 {
			found = append(found, condition{
				key: "quota/" + name, object: api.ProblemObject{Type: api.ObjectQuota, Name: name}, grace: quotaGrace,
				summary: "quota " + name + " is exceeded", cause: strings.Join(limits, ", "),
				fix: "shoal quota ls # then scale a service down, or raise the quota",
			})
		}
	}
	return found
}

// unconfirmedAccess also follows a recovery, because its manager may have missed the last revocations.
func unconfirmedAccess(f facts) []condition {
	cluster := query.Deref(f.view.Cluster())
	if cluster.Era <= cluster.ConfirmedEpoch {
		return nil
	}
	isRestored := func(createdAt time.Time) bool { return createdAt.Unix() <= int64(cluster.Era) }
	var names []string
	for c := range f.view.Credentials() {
		if isRestored(c.CreatedAt) && !c.Identity.Expired(f.now) && f.view.GitSourceOf(c) == nil {
			names = append(names, c.Type()+" "+c.Identity.Name)
		}
	}
	for p := range f.view.Providers() {
		if isRestored(p.CreatedAt) && len(p.Rules) > 0 {
			names = append(names, "the rules of provider "+p.Spec.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []condition{{
		key: "access", object: api.ProblemObject{Type: api.ObjectCluster, Name: "cluster"},
		summary: "credentials that were revoked before the cluster was restored or recovered may be valid again",
		cause:   "no admin has confirmed " + strings.Join(query.Bounded(names), ", "),
		fix:     "shoal token confirm # lists them first",
	}}
}
