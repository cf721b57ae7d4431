package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/stack"
	"shoal/raftstore/state"
)

func (a *API) listStacks(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	list, now := []*stackspec.Stack{}, time.Now()
	for _, name := range v.StackNames() {
		list = append(list, presentStack(v, name, now))
	}
	return writeJSON(w, list)
}

func (a *API) inspectStack(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	s := presentStack(v, r.PathValue("name"), time.Now())
	if s == nil {
		return notFound("stack", r.PathValue("name"))
	}
	return writeJSON(w, s)
}

// presentStack is what clients see of a stack, nil if there is nothing of it.
func presentStack(v *state.View, name string, now time.Time) *stackspec.Stack {
	out := &stackspec.Stack{Name: name, Services: []stackspec.Progress{}}
	converged, failed := true, false
	for s := range v.ServicesOfStack(name) {
		p, _ := stack.Judge(v, s, now)
		out.Services = append(out.Services, p)
		converged, failed = converged && p.Converged, failed || p.Failed
		if s.UpdatedAt.After(out.UpdatedAt) {
			out.UpdatedAt = s.UpdatedAt
		}
	}
	slices.SortFunc(out.Services, func(a, b stackspec.Progress) int { return strings.Compare(a.Name, b.Name) })
	for n := range v.NetworksOfStack(name) {
		out.Networks = append(out.Networks, n.Spec.Name)
	}
	slices.Sort(out.Networks)
	out.Secrets = namesOf(v.SecretsOfStack(name), func(s *state.Secret) string { return s.Spec.Name })
	out.Configs = namesOf(v.ConfigsOfStack(name), func(c *state.Config) string { return c.Spec.Name })
	switch s := v.Stack(name); {
	case s != nil:
		out.Revision, out.Phase, out.Message, out.UpdatedAt = s.Revision, s.Phase, s.Message, s.UpdatedAt
		if s.Waits != "" {
			out.Message = strings.TrimPrefix(s.Message+"; "+s.Waits, "; ")
		}
	case len(out.Services)+len(out.Networks)+len(out.Secrets)+len(out.Configs) == 0:
		return nil
	case failed:
		out.Phase = stackspec.Failed
	case converged:
		out.Phase = stackspec.Deployed
	default:
		out.Phase = stackspec.Deploying
	}
	return out
}

func (a *API) listStackRevisions(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	name := r.PathValue("name")
	list, err := stackRevisions(v, name)
	if err != nil {
		return err
	}
	return writeJSON(w, list)
}

// removeStack has a stack taken apart and answers at once: GET finds it until
// that is done.
func (a *API) removeStack(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := planStackRemoval(v, name, time.Now())
		return changes, outcome{status: http.StatusAccepted}, err
	})
}

// planStackRemoval marks a stack for removal by the stack controller.
func planStackRemoval(v *state.View, name string, now time.Time) ([]state.Change, error) {
	if s := v.Stack(name); s != nil && s.Phase == stackspec.Removing {
		return nil, nil
	}
	if presentStack(v, name, time.Time{}) == nil {
		return nil, notFound("stack", name)
	}
	return []state.Change{state.Put(&state.Stack{Name: name, Phase: stackspec.Removing, Since: now.UTC()})}, nil
}

// stackRevisions returns the history of a stack, newest first.
func stackRevisions(v *state.View, name string) ([]stackspec.Revision, error) {
	s := v.Stack(name)
	if s == nil && presentStack(v, name, time.Time{}) == nil {
		return nil, notFound("stack", name)
	}
	list := []stackspec.Revision{}
	for rev := range v.StackRevisions(name) {
		list = append(list, stackspec.Revision{
			Number: rev.Number, CreatedAt: rev.CreatedAt, Current: s != nil && s.Revision == rev.Number,
			RollbackTo: rev.RollbackTo, Outcome: rev.Outcome, Spec: rev.Spec,
		})
	}
	slices.Reverse(list) // newest first, as those of a service
	return list, nil
}
