package pages

import (
	"context"
	"slices"
	"strconv"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

// revision is an entry in the history of a service, stack or release.
type revision struct {
	Number, RollbackTo uint64
	At                 time.Time
	Current            bool
	Badge              badge
	Summary            string
	Author, Message    string
	Commit             stackspec.Commit
	// Changes summarize how it differs from its predecessor.
	Changes []string
}

// history lists revisions, newest first, and compares the selected one with its predecessor.
type history struct {
	Revisions []revision
	Selected  revision
	// Before is 0 if the selected revision is the oldest that is stored.
	Before  uint64
	DiffURL string
}

// withHistory completes the page with the history, and a rollback from current to the selected revision.
func withHistory(r request, pg page, collection string, revisions []revision, current uint64, allowed bool) page {
	h := history{Revisions: revisions}
	selected := max(0, slices.IndexFunc(revisions, func(rev revision) bool {
		return strconv.FormatUint(rev.Number, 10) == r.FormValue("revision")
	}))
	if len(revisions) > 0 {
		h.Selected = revisions[selected]
		if !h.Selected.Current {
			pg.Actions = []action{rollbackAction(collection, pg.Title, rollback{current, h.Selected.Number}, allowed)}
		}
	}
	if selected+1 < len(revisions) {
		h.Before = revisions[selected+1].Number
		h.DiffURL = diffURL(collection, pg.Title, h.Before, h.Selected.Number)
	}
	pg.Data = h
	return pg
}

func serviceHistoryPage(ctx context.Context, r request) (page, error) {
	s, err := loadServiceSummary(ctx, r)
	if err != nil {
		return page{}, err
	}
	stored, err := r.Client.ServiceRevisions(ctx, s.ID)
	revisions := mapped(stored.Revisions, func(rev api.Revision) revision {
		out := revision{Number: rev.Number, RollbackTo: rev.RollbackTo, At: rev.CreatedAt, Current: rev.Current}
		if c := rev.Spec.TaskTemplate.ContainerSpec; c != nil {
			out.Summary = specdiff.Image(c.Image)
		}
		if rev.Tasks > 0 {
			out.Badge = badge{count(rev.Tasks, "task"), good}
		}
		return out
	})
	current := serviceRollback(stored.Revisions).From
	return withHistory(r, serviceHeading(r, s, "history", nil), "services", revisions, current, r.Identity.CanDeploy(s.Stack)), err
}

func stackHistoryPage(ctx context.Context, r request) (page, error) {
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	stored, err := r.Client.StackRevisions(ctx, stack.Name)
	revisions := mapped(stored, func(rev stackspec.Revision) revision {
		return revision{
			Number: rev.Number, RollbackTo: rev.RollbackTo, At: rev.CreatedAt, Current: rev.Current, Badge: badgeOf(string(rev.Outcome)),
			Summary: summarizeRevision(rev), Author: rev.Author, Message: rev.Message, Commit: rev.Commit, Changes: rev.Changes,
		}
	})
	return withHistory(r, stackHeading(r, stack, "history", nil), "stacks", revisions, stack.Revision, r.Identity.CanDeploy(stack.Name)), err
}

func summarizeRevision(rev stackspec.Revision) string {
	switch {
	case rev.Commit.Subject != "":
		return rev.Commit.Subject
	case len(rev.Changes) == 1:
		return rev.Changes[0]
	case len(rev.Changes) > 1:
		return count(len(rev.Changes), "change")
	}
	return count(len(rev.Spec.Services), "service")
}

func releaseHistoryPage(ctx context.Context, r request) (page, error) {
	release, err := r.Client.InspectRelease(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	revisions := mapped(release.History, func(rev appspec.Revision) revision {
		return revision{
			Number: rev.Number, RollbackTo: rev.RollbackTo, At: rev.UpdatedAt, Current: rev.Status == appspec.Deployed,
			Badge: badgeOf(string(rev.Status)), Summary: rev.Chart.Name + " " + rev.Chart.Version, Author: rev.Author, Commit: rev.Commit,
		}
	})
	slices.Reverse(revisions)
	pg := releaseHeading(r, release, "history", nil)
	return withHistory(r, pg, "releases", revisions, release.Latest().Number, r.Identity.CanDeploy(release.Name)), nil
}
