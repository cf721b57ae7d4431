// Package gitsource keeps the records and the services of Git sources.
//
// No manager reads a repository: a file can refer to whatever its reader can open, which here would include the
// cluster's keys. Each source has an unprivileged task that deploys like any client, with a token for its stack.
// The package owns state.GitSource, and the service, the secrets and the token of each.
package gitsource

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"shoal/api/gitspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/net/pki"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Find returns the source of a stack.
func Find(v *state.View, stack string) (*state.GitSource, error) {
	if s := v.GitSource(stack); s != nil {
		return s, nil
	}
	return nil, apierr.NotFound("Git source of stack", stack)
}

// serviceName leaves room for the suffixes of secrets.
func serviceName(stack string) string {
	const maxStackBytes = 40
	if len(stack) > maxStackBytes {
		stack = fmt.Sprintf("%.31s-%.4x", stack, sha256.Sum256([]byte(stack)))
	}
	return "shoal-git-" + stack
}

func labelsOf(s *state.GitSource) map[string]string {
	return map[string]string{gitspec.Label: s.Spec.Stack}
}

// PlanCreate adds a valid source with its token, its secrets and its service.
func PlanCreate(v *state.View, request gitspec.Create, token pki.UserToken, author string, now time.Time) ([]state.Change, error) {
	if err := checkCreate(v, request.Spec); err != nil {
		return nil, err
	}
	s := &state.GitSource{Spec: request.Spec, ServiceName: serviceName(request.Stack), CredentialID: id.New(), Epoch: v.Cluster().Era}
	s.Spec.Interval = cmp.Or(s.Spec.Interval, gitspec.DefaultInterval)
	s.Strict = true
	s.DryRun = request.DryRun
	changes, err := planToken(v, s, token, author, now)
	if err != nil {
		return nil, err
	}
	key, err := planAgeKey(v, s, request.AgeKey)
	if err != nil {
		return nil, err
	}
	return withService(v, s, append(changes, key...), now)
}

// withService adds a source and its service to the changes of its token and its secrets.
func withService(v *state.View, s *state.GitSource, changes []state.Change, now time.Time) ([]state.Change, error) {
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	service, err := planService(draft.View(), s, serviceOf(v, s), now)
	return slices.Concat(changes, service, []state.Change{state.Put(s)}), err
}

func errStillAdded(stack string) error {
	return apierr.Conflict(`stack %s already has a Git source that is being added or tried: wait for that, or run "shoal git rm %[1]s"`, stack)
}

func checkCreate(v *state.View, spec gitspec.Spec) error {
	isRelease := query.Deref(v.Release(spec.Stack)).OwnsStack
	switch {
	case v.GitSource(spec.Stack) != nil && !v.GitSource(spec.Stack).Confirmed:
		return errStillAdded(spec.Stack)
	case v.GitSource(spec.Stack) != nil:
		return apierr.Conflict(`stack %s already has a Git source: change it with "shoal git update"`, spec.Stack)
	case len(slices.Collect(v.GitSources())) >= gitspec.MaxSources:
		return apierr.Conflict(`a cluster can have at most %d Git sources: remove one with "shoal git rm"`, gitspec.MaxSources)
	case isRelease && spec.Chart == "":
		return apierr.Conflict("stack %s belongs to a release: add --chart, or choose another name", spec.Stack)
	}
	if err := checkSecrets(v, spec); err != nil {
		return err
	}
	return query.CheckStarted(v, spec.Stack)
}

func checkSecrets(v *state.View, spec gitspec.Spec) error {
	for _, name := range []string{spec.Secret, spec.RegistrySecret} {
		if name != "" && v.SecretByName(name) == nil {
			return apierr.Invalid(`secret %.80q does not exist: give the name of one from "shoal secret create NAME FILE"`, name)
		}
	}
	return nil
}

// PlanRemoval removes a source with all that it owns. Its stack stays.
func PlanRemoval(v *state.View, stack string) ([]state.Change, error) {
	s, err := Find(v, stack)
	if err != nil {
		return nil, err
	}
	changes := []state.Change{state.Delete(state.KindGitSource, stack)}
	if v.Credential(s.CredentialID) != nil {
		changes = append(changes, state.Delete(state.KindCredential, s.CredentialID))
	}
	if service := serviceOf(v, s); service != nil {
		changes = append(changes, state.Delete(state.KindService, service.ID))
	}
	for _, name := range []string{tokenSecret(s), ageSecret(s)} {
		for _, version := range query.SecretValue.Versions(v, name) {
			if version.Spec.Labels[gitspec.Label] == stack {
				changes = append(changes, state.Delete(state.KindSecret, version.ID))
			}
		}
	}
	return changes, nil
}

// edit plans a change of a copy of a source, unless that leaves it as it is.
func edit(v *state.View, stack string, change func(*state.GitSource) error) ([]state.Change, error) {
	old, err := Find(v, stack)
	if err != nil {
		return nil, err
	}
	s := *old
	if err := change(&s); err != nil || state.SameJSON(&s, old) {
		return nil, err
	}
	return []state.Change{state.Put(&s)}, nil
}

// The reasons for a pause.
const (
	pausedByUser  = "by a user"
	stackRemoved  = "its stack was removed"
	afterRecovery = "the cluster was restored or recovered"
	duringRebuild = "until the rebuild has restored the volumes" // it is not stored
)

// PlanPause keeps a source from deploying. A deploy in progress continues.
func PlanPause(v *state.View, stack string) ([]state.Change, error) {
	return edit(v, stack, func(s *state.GitSource) error {
		s.Paused = pausedByUser
		return nil
	})
}

// PauseForRemoval keeps a source, if there is one, from deploying again a stack that a user removes.
func PauseForRemoval(v *state.View, stack string) []state.Change {
	changes, _ := edit(v, stack, func(s *state.GitSource) error { // most stacks have no source
		s.Paused = stackRemoved
		return nil
	})
	return changes
}

// PlanResume ends a pause. A stack that was removed is deployed again.
func PlanResume(v *state.View, stack string) ([]state.Change, error) {
	return edit(v, stack, func(s *state.GitSource) error {
		if pauseOf(v, s) != "" && isRemoved(v, stack) {
			s.Status = gitspec.Status{SyncsRequested: s.Status.SyncsRequested, SyncsDone: s.Status.SyncsDone, Generation: s.Status.Generation}
		}
		s.Paused = ""
		s.Epoch = v.Cluster().Era
		return nil
	})
}

// PlanSync has the newest commit deployed, also if its files were deployed before.
func PlanSync(v *state.View, stack string) ([]state.Change, error) {
	return planSync(v, stack, false, "")
}

// PlanRebuild is PlanSync with builds from the newest base images.
func PlanRebuild(v *state.View, stack string) ([]state.Change, error) {
	return planSync(v, stack, true, "")
}

// PlanBaseUpdate is PlanRebuild for the builds from one tag. It changes no other image.
func PlanBaseUpdate(v *state.View, stack, base string) ([]state.Change, error) {
	return planSync(v, stack, true, base)
}

func planSync(v *state.View, stack string, pull bool, only string) ([]state.Change, error) {
	return edit(v, stack, func(s *state.GitSource) error {
		if fault := FaultOf(v.Whole(), s); fault != nil {
			return apierr.Conflict("%s", fault)
		}
		if pull && !s.Spec.Builds() {
			return apierr.Conflict(`the Git source of stack %s builds no images: omit --pull, or run "shoal git update --grant build %[1]s"`, stack)
		}
		s.Status.SyncsRequested++
		if pull {
			s.Status.PullRequested = s.Status.SyncsRequested
			s.Status.PullOnly = only
		}
		return cmp.Or(query.CheckStarted(v, stack), checkActive(v, s))
	})
}

// Fault keeps the task of a source from working, and also from reporting that.
type Fault struct{ Cause, Fix string }

func (f *Fault) String() string { return f.Cause + "; an admin can run: " + f.Fix }

// FaultOf returns what an admin must repair, or nil. v must not be filtered.
func FaultOf(v *state.View, s *state.GitSource) *Fault {
	if v.Credential(s.CredentialID) == nil {
		return &Fault{Cause: "the token of the Git source was revoked", Fix: "shoal git update " + s.Spec.Stack + " # also deploys the newest commit"}
	}
	if service := serviceOf(v, s); service != nil && service.Replicas() == 0 {
		return &Fault{Cause: "the service of the Git source has no replicas", Fix: "shoal service scale " + s.ServiceName + "=1"}
	}
	return nil
}

func checkActive(v *state.View, s *state.GitSource) error {
	if reason := pauseOf(v, s); reason != "" {
		return apierr.Conflict(`the Git source of stack %s is paused (%s): run "shoal git resume %[1]s"`, s.Spec.Stack, reason)
	}
	return nil
}
