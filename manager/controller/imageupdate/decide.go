package imageupdate

import (
	"slices"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/internal/text/timeutil"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// window is how long after a time of the schedule an update may start, so that several stacks get their turns.
	window = time.Hour
	// turnTime is how long an update that has not ended keeps others waiting.
	turnTime = 20 * time.Minute
)

// decision says whether an outdated target is updated now.
type decision struct {
	// waitsFor is empty if it is.
	waitsFor string
	// needsUser means that it is never updated to this digest.
	needsUser bool
	// wasTried means that its failure has been reported, or that a user has undone it.
	wasTried bool
	// at is when the policy allows it, if that is later.
	at time.Time
}

// decide is for a target with a service that does not run record.Newest.
func (t *target) decide(v *state.View, record *state.FollowedTag, now time.Time) decision {
	policy := t.policy()
	source := v.GitSource(t.stack)
	switch {
	case record.Tried == record.Newest && isUpdating(v, record, now):
		return decision{waitsFor: "the update in progress", wasTried: true}
	case record.Tried == record.Newest || t.wasRolledBack(v, record.Newest):
		return decision{waitsFor: "a newer image, because this one has failed or was rolled back", wasTried: true}
	case policy.Mode != api.ImageUpdateAuto:
		return decision{waitsFor: "a deploy", needsUser: true}
	case query.Deref(v.Release(t.stack)).OwnsStack:
		return decision{waitsFor: "an upgrade, because the stack belongs to a release", needsUser: true}
	case t.isBase && (source == nil || !source.Spec.Builds()):
		return decision{waitsFor: "a deploy with --pull, because only a Git source has the files for a build", needsUser: true}
	}
	if at := allowedAt(policy, record.SeenAt, now); at.After(now) {
		return decision{waitsFor: "its schedule or minimum age, until " + at.UTC().Format("2006-01-02 15:04 MST"), at: at}
	}
	return decision{waitsFor: t.obstacle(v, record, now)}
}

// allowedAt returns the first time from now on at which a digest may be deployed.
func allowedAt(policy api.ImageUpdate, seenAt, now time.Time) time.Time {
	earliest := seenAt.Add(policy.MinAge)
	if earliest.Before(now) {
		earliest = now
	}
	timetable, err := policy.Timetable()
	if timetable == nil || err != nil {
		return earliest
	}
	if opens := timetable.Next(earliest.Add(-window)); opens.After(earliest) {
		return opens
	}
	return earliest
}

// obstacle returns what an update that is due must not disturb, or "".
func (t *target) obstacle(v *state.View, record *state.FollowedTag, now time.Time) string {
	phase := query.Deref(v.Stack(t.stack)).Phase
	isPending := func(u user) bool { return u.service.Rollout.Pending() }
	switch {
	case record.CheckFailure.Error != "": // the image may have been withdrawn
		return "a successful check"
	case v.StackStopped(t.stack):
		return "the start of the stack, which is stopped"
	case v.IsRehearsing(t.stack):
		return "the rehearsal in progress"
	case phase != stackspec.Deployed && phase != stackspec.RolledBack, slices.ContainsFunc(t.users, isPending):
		return "the stack to converge"
	case !slices.ContainsFunc(t.outdated(record.Newest), runsTasks):
		return "a replica that would test it"
	case t.isBase && !isAtItsCommit(v, v.GitSource(t.stack)):
		return "a commit that is deployed without changes by hand, because a build deploys the newest one"
	}
	for p := range v.Problems() {
		if p.Problem.Stack == t.stack && p.Problem.Severity == notify.Critical && !mayStemFromRestore(v, record, p) {
			return "the end of a problem: " + p.Problem.Summary
		}
	}
	for other := range v.FollowedTags() {
		if other.Key() != record.Key() && isUpdating(v, other, now) {
			return "the update of another image, for at most " + timeutil.FormatDuration(turnTime) + " after its snapshots"
		}
	}
	return ""
}

// mayStemFromRestore reports whether a problem has begun after a restore of the cluster that may have undone this update.
// The older image may then fail on newer data, where no node could tell which image has written that.
func mayStemFromRestore(v *state.View, record *state.FollowedTag, p *state.Problem) bool {
	restoredAt := query.Deref(v.Cluster()).RestoredAt
	wasPublished := record.SeenAt.Before(restoredAt.Add(checkEvery))
	return wasPublished && p.CreatedAt.After(restoredAt)
}

// runsTasks is also true of a service that sleeps, which an update wakes.
func runsTasks(s *state.Service) bool {
	return s.Spec.Mode.Replicated == nil || s.Replicas() > 0 || s.AutoscalePolicy().Applies()
}

// isAtItsCommit reports whether a sync would change nothing but images. It may follow a rebuild that has failed.
func isAtItsCommit(v *state.View, s *state.GitSource) bool {
	source := gitsource.Summarize(v, s)
	isIdle := source.Paused == "" && source.WaitsFor == "" && source.SyncsDone == source.SyncsRequested && source.Pending.Commit.Hash == ""
	hasLiveFiles := source.Deploy.Commit == source.Live
	hasNewerCommit := source.Failure.Error != "" && source.Failure.Digest != source.Deploy.Digest
	return isIdle && hasLiveFiles && !hasNewerCommit && len(source.Changed) == 0
}

// isUpdating reports whether the last automatic update has not ended. One that takes too long lets others proceed.
func isUpdating(v *state.View, record *state.FollowedTag, now time.Time) bool {
	if now.Sub(record.TriedAt) > turnTime {
		return false
	}
	status := query.Deref(v.GitSource(record.Stack)).Status
	phase := query.Deref(v.Stack(record.Stack)).Phase
	isDeploying := phase == stackspec.Deploying || phase == stackspec.RollingBack || v.IsRehearsing(record.Stack)
	return isDeploying || status.PullRequested > status.SyncsDone
}

// News is what users should be told about a followed tag.
type News struct {
	Services []string
	// HasDatabase means that a deploy needs --pull for one of them.
	HasDatabase bool
	// AvailableAt is set if a newer image needs a user, and WaitsFor then says for what.
	AvailableAt time.Time
	WaitsFor    string
	// UpdatedAt is set if the last automatic update has converged.
	UpdatedAt time.Time
}

// NewsOf describes a record. An automatic update needs a user too once it is a day late.
func NewsOf(v *state.View, record *state.FollowedTag, now time.Time) (news News) {
	const patience = 24 * time.Hour
	t := targetOf(v, record)
	if t == nil {
		return news
	}
	for _, u := range t.users {
		if !t.holds(u) {
			news.Services = append(news.Services, u.service.Spec.Name)
			news.HasDatabase = news.HasDatabase || u.isDatabase
		}
	}
	if len(t.outdated(record.Newest)) == 0 {
		if record.Tried == record.Newest && query.Deref(v.Stack(t.stack)).Phase == stackspec.Deployed {
			news.UpdatedAt = record.TriedAt
		}
		return news
	}
	d := t.decide(v, record, now)
	at := record.SeenAt.Add(t.policy().MinAge)
	if !d.needsUser {
		at = allowedAt(t.policy(), record.SeenAt, record.SeenAt).Add(patience)
	}
	hasFailed := record.CheckFailure.Error != "" || record.UpdateFailure.Error != ""
	awaitsCheck := t.predates(v, record.Newest, controller.Later(record.SeenAt, now.Add(-2*checkTimeout)))
	if !d.wasTried && !now.Before(at) && !hasFailed && !awaitsCheck {
		news.AvailableAt = at
		news.WaitsFor = d.waitsFor
	}
	return news
}
