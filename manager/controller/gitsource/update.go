package gitsource

import (
	"cmp"
	"time"

	"shoal/api/gitspec"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// PlanUpdate gives a source a valid spec, and has it read its repository again. spare replaces a token that was revoked.
func PlanUpdate(v *state.View, update gitspec.Update, spare pki.UserToken, author string, now time.Time) ([]state.Change, error) {
	old, err := Find(v, update.Stack)
	if err != nil {
		return nil, err
	}
	if err := checkUpdate(v, old, update); err != nil {
		return nil, err
	}
	s := *old
	s.Spec = update.Spec
	s.Spec.Interval = cmp.Or(s.Spec.Interval, gitspec.DefaultInterval)
	s.Status.Head = gitspec.Commit{}
	s.Status.Pending = gitspec.Deploy{}
	s.Status.SyncsRequested++
	s.Status.Generation = s.Status.SyncsRequested
	prunesNow := update.Prune && needsOnlyPruning(v, old)
	if old.Status.IsForced() || prunesNow {
		s.Status.SyncsRequested++
	}
	changes, err := planToken(v, &s, spare, author, now)
	if err != nil {
		return nil, err
	}
	key, err := planAgeKey(v, &s, update.AgeKey)
	if err != nil {
		return nil, err
	}
	return withService(v, &s, append(changes, key...), now)
}

// needsOnlyPruning reports whether a stack has orphans, and deploying its commit again would undo no change by hand.
func needsOnlyPruning(v *state.View, s *state.GitSource) bool {
	listed := Summarize(v, s)
	return listed.Deploy.Outcome == gitspec.Deployed && len(listed.Deploy.Orphans) > 0 && len(listed.Changed) == 0
}

func checkUpdate(v *state.View, old *state.GitSource, update gitspec.Update) error {
	switch {
	case !old.Confirmed:
		return errStillAdded(update.Stack)
	case update.Generation != old.Status.Generation:
		return apierr.Conflict("the Git source of stack %s was changed in the meantime: try again", update.Stack)
	case (update.Chart == "") != (old.Spec.Chart == ""):
		return apierr.Invalid(`a source cannot change between a chart and other files: run "shoal git rm %s", and add it again`, update.Stack)
	}
	return checkSecrets(v, update.Spec)
}
