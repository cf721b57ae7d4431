package release

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Find returns a release, including an uninstalled one that is still stored.
func Find(v *state.View, name string) (*state.Release, error) {
	if r := v.Release(name); r != nil {
		return r, nil
	}
	return nil, apierr.NotFound("release", name)
}

// Present returns a release as the API reports it. A revision that has succeeded has a Snapshot if the change after it has taken one.
func Present(v *state.View, r *state.Release) appspec.Release {
	out := r.Release
	out.History = slices.Clone(r.History)
	out.NextRevision = nextRevision(v, r)
	var replacedAt time.Time
	for i, revision := range slices.Backward(r.History) {
		if !revision.Succeeded() {
			continue
		}
		snapshots, lost := query.SnapshotsAt(v, r.Name, dataTime(&revision))
		slices.SortFunc(snapshots, func(a, b *state.VolumeSnapshot) int { return a.Change.At.Compare(b.Change.At) })
		isOwn := len(snapshots) > 0 && (replacedAt.IsZero() || snapshots[0].Change.At.Before(replacedAt))
		if isOwn && len(lost) == 0 && revision.Snapshot == nil {
			found := &appspec.Snapshot{Name: snapshots[0].Name, TakenAt: snapshots[0].CreatedAt}
			for _, s := range snapshots {
				found.VolumeIDs = append(found.VolumeIDs, s.VolumeID)
			}
			out.History[i].Snapshot = found
		}
		replacedAt = revision.UpdatedAt
	}
	return out
}

// nextRevision skips the numbers that changes by hand have taken. It stays 1 for a release without a history.
func nextRevision(v *state.View, r *state.Release) uint64 {
	if r.NextRevision == 1 {
		return 1
	}
	return max(r.NextRevision, v.LastStackRevision(r.Name)+1, v.LastServiceRevision(r.Name)+1)
}

// Content returns the content of a revision without its registry credentials.
func Content(v *state.View, r *state.Release, number uint64) (appspec.Content, error) {
	stored := v.ReleaseContent(r.Name, number)
	if stored == nil {
		return appspec.Content{}, revisionNotFound(r.Name, number)
	}
	c := stored.Content
	c.Spec.Services, c.Hooks = slices.Clone(c.Spec.Services), slices.Clone(c.Hooks)
	for i := range c.Spec.Services {
		c.Spec.Services[i].RegistryAuth = ""
	}
	for i := range c.Hooks {
		c.Hooks[i].Service.RegistryAuth = ""
	}
	return c, nil
}

// Details returns the masked notes of a revision, and the state of the release's services.
func Details(v *state.View, r *state.Release, number uint64, now time.Time) (appspec.Details, error) {
	stored := v.ReleaseContent(r.Name, number)
	if stored == nil {
		return appspec.Details{}, revisionNotFound(r.Name, number)
	}
	p := NewPlanner(v, Request{Name: r.Name}, now)
	mask := p.masker()
	details := appspec.Details{Notes: mask.Replace(stored.Content.Notes), HookRuns: r.HookRuns}
	if stack := query.PresentStack(v, r.Name, now); stack != nil {
		for _, s := range stack.Services {
			s.Message = mask.Replace(s.Message)
			details.Services = append(details.Services, s)
		}
	}
	if r.Applied == 0 || !r.Operation.Done() {
		return details, nil
	}
	for _, s := range p.content(r.Applied).Spec.Services {
		if v.ServiceByName(s.Name) == nil {
			details.Services = append(details.Services, stackspec.Progress{Name: s.Name, Failed: true, Message: "the service does not exist; an upgrade or rollback recreates it"})
		}
	}
	return details, nil
}

// Lookup returns the secrets and configs of the revision that the stack was last given.
// Names that it lacks come from the newest revision that has them, because a failed or
// replaced revision may have initialized a volume with its password.
// A secret that was set by hand has that value, so that an upgrade does not undo a rotation.
func Lookup(v *state.View, r *state.Release) appspec.Lookup {
	found := appspec.Lookup{Secrets: map[string][]byte{}, Configs: map[string][]byte{}}
	include := func(number uint64) {
		stored := v.ReleaseContent(r.Name, number)
		if stored == nil {
			return
		}
		for _, s := range stored.Content.Spec.Secrets {
			found.Secrets[s.Name] = s.Data
		}
		for _, c := range stored.Content.Spec.Configs {
			found.Configs[c.Name] = c.Data
		}
		if text := stored.Content.Manifest; strings.Contains(text, "apiVersion") {
			found.Manifests = append(slices.DeleteFunc(found.Manifests, func(m string) bool { return m == text }), text)
		}
	}
	for _, revision := range r.History {
		include(revision.Number)
	}
	include(r.Applied)
	for s := range v.SecretsOfStack(r.Name) {
		_, isOwn := found.Secrets[s.Spec.Name]
		isNewest := v.SecretByName(s.Spec.Name).ID == s.ID
		if isOwn && isNewest && !isRendered(v, r, s) {
			found.Secrets[s.Spec.Name] = s.Spec.Data
		}
	}
	found.Sensitive, found.Names = sensitive(v, r), readableNames(v, r)
	return found
}

// isRendered reports whether the applied revision, or a later one that has failed, has given a secret its value.
func isRendered(v *state.View, r *state.Release, secret *state.Secret) bool {
	for _, revision := range r.History {
		if revision.Number < r.Applied {
			continue
		}
		for _, s := range query.Deref(v.ReleaseContent(r.Name, revision.Number)).Content.Spec.Secrets {
			if s.Name == secret.Spec.Name && bytes.Equal(s.Data, secret.Spec.Data) {
				return true
			}
		}
	}
	return false
}

// Drift returns the plan that would make the stack match its revision again.
func Drift(v *state.View, r *state.Release, now time.Time) stackspec.Plan {
	none := stackspec.Plan{Stack: r.Name, Revision: r.Applied}
	if r.Applied == 0 {
		return none
	}
	if !r.Operation.Done() {
		none.Warnings = []string{"changes made by hand are not shown while an operation is in progress"}
		return none
	}
	p := NewPlanner(v, Request{Name: r.Name}, now)
	plan, err := deploy.PlanDrift(v, r.Name, p.content(r.Applied).Spec, now, id.New)
	if err != nil {
		none.Warnings = []string{"the deployed revision no longer applies to the cluster: " + p.masker().Replace(err.Error())}
		return none
	}
	plan.Preview()
	for i, a := range plan.Out.Actions {
		if a.Old != nil && a.New != nil && state.SameJSON(a.Old, a.New) { // it would only retry a failed update
			plan.Out.Actions[i] = stackspec.Action{Kind: a.Kind, Name: a.Name, Action: stackspec.Keep}
		}
	}
	plan.Out.Revision, plan.Out.Warnings = r.Applied, nil
	plan.Out.Changed = slices.ContainsFunc(plan.Out.Actions, func(a stackspec.Action) bool { return a.Action != stackspec.Keep })
	return plan.Out
}
