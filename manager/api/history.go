package api

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
	"shoal/internal/text/timeutil"
	"shoal/manager/authz"
	"shoal/manager/plan/query"
	history "shoal/manager/plan/timeline"
	"shoal/raftstore/state"
)

const maxSubjectBytes = 200

var commitHash = regexp.MustCompile(`^(?:[0-9a-f]{40}|[0-9a-f]{64})$`)

func listHistory(v *state.View, r *http.Request) (timeline.Timeline, error) {
	now := time.Now()
	q, err := historyQuery(r, now)
	if err != nil {
		return timeline.Timeline{}, err
	}
	return history.Build(v, authz.CallerOf(r.Context()).Rights, q, now)
}

func historyQuery(r *http.Request, now time.Time) (q timeline.Query, err error) {
	q.Stack = r.FormValue("stack")
	if q.Since, q.Until, err = timeutil.ParseRange(r.URL.Query(), now); err != nil {
		return q, err
	}
	if !q.Until.IsZero() && q.Until.Before(q.Since) {
		return q, apierr.Invalid("invalid value for until: it is before since: swap them")
	}
	for name := range strings.FieldsFuncSeq(r.FormValue("kind"), func(r rune) bool { return r == ',' }) {
		if !slices.Contains(timeline.Kinds(), timeline.Kind(name)) {
			return q, apierr.Invalid("invalid value for kind: %q: must be one of %s", name, timeline.Kinds())
		}
		q.Kinds = append(q.Kinds, timeline.Kind(name))
	}
	if q.Limit, err = countParam(r, "limit"); err == nil && q.Limit > timeline.MaxLimit {
		err = apierr.Invalid("invalid value for limit: %d: must be at most %d", q.Limit, timeline.MaxLimit)
	}
	return q, err
}

func checkCommit(c stackspec.Commit) error {
	if c != (stackspec.Commit{}) && !commitHash.MatchString(c.Hash) {
		return apierr.Invalid(`invalid Commit.Hash: %.70q: must be the output of "git rev-parse HEAD"`, c.Hash)
	}
	return nil
}

// commitOf returns the commit to record for a deploy. The task of a Git source has announced its own before.
func commitOf(v *state.View, r *http.Request, sent stackspec.Commit) stackspec.Commit {
	source := query.Deref(v.GitSource(r.PathValue("name")))
	if credential := authz.CallerOf(r.Context()).Credential; credential != "" && credential == source.CredentialID {
		pending := source.Status.Pending.Commit
		sent = stackspec.Commit{Hash: plain.Line(pending.Hash, maxSubjectBytes), Subject: pending.Subject}
	}
	sent.Subject = plain.Line(sent.Subject, maxSubjectBytes)
	return sent
}
