package release

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/api/appspec"
	"shoal/internal/text/redact"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// Request is what a Planner needs besides the view.
type Request struct {
	Name    string // of the release
	ID      string // of the operation
	Volumes VolumePlanner
	Author  string                  // empty for the controller
	Hosts   []allocator.HostNetwork // which new networks avoid
}

// Planner plans one change of one release.
type Planner struct {
	Request
	v   *state.View
	now time.Time

	release *state.Release // a copy to edit, or nil if there is none
	dirty   bool           // release has been edited
	deleted bool
	changes []state.Change // to other objects
	due     time.Time
}

// NewPlanner returns a planner for the release that r names, which need not exist.
func NewPlanner(v *state.View, r Request, now time.Time) *Planner {
	p := &Planner{Request: r, v: v, now: now.Round(0).UTC()}
	if old := v.Release(r.Name); old != nil {
		next := *old
		next.History, next.Operation.Steps = slices.Clone(old.History), slices.Clone(old.Operation.Steps)
		p.release = &next
	}
	return p
}

// Changes returns what has been planned.
func (p *Planner) Changes() []state.Change {
	switch {
	case p.deleted:
		return append(p.changes, state.Delete(state.KindRelease, p.Name))
	case p.dirty:
		return append(p.changes, state.Put(p.release))
	}
	return p.changes
}

func (p *Planner) add(changes ...state.Change) { p.changes = append(p.changes, changes...) }

// reached reports whether a time has come, and otherwise makes it due.
func (p *Planner) reached(t time.Time) bool {
	if p.now.Before(t) {
		p.due = controller.Earlier(p.due, t)
		return false
	}
	return true
}

// content returns the stored content of a revision in the history.
func (p *Planner) content(number uint64) *appspec.Content {
	return &p.v.ReleaseContent(p.Name, number).Content
}

// masker hides the chart's sensitive values and every secret that a service or hook of the
// release was given, also one that was created outside the chart.
func (p *Planner) masker() *strings.Replacer {
	values := sensitive(p.v, p.release)
	for s := range p.v.ServicesOfStack(p.Name) {
		for r := range p.v.Revisions(s.ID) {
			for _, ref := range query.Deref(r.Spec.TaskTemplate.ContainerSpec).Secrets {
				if secret := p.v.Secret(ref.SecretID); secret != nil && !redact.IsIdentifier(ref.SecretName, secret.Spec.Data) {
					values = append(values, string(secret.Spec.Data))
				}
			}
		}
	}
	slices.Sort(values)
	return redact.ReplacerExcept(appspec.Hidden, readableNames(p.v, p.release), slices.Compact(values))
}

// readableNames returns the names in all stored revisions.
func readableNames(v *state.View, r *state.Release) []string {
	var names []string
	for _, revision := range r.History {
		if c := v.ReleaseContent(r.Name, revision.Number); c != nil {
			names = append(names, c.Content.Names()...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sensitive returns the sensitive values of all stored revisions, because a hook, an error
// or a service that was rolled back by hand can show those of an earlier one.
func sensitive(v *state.View, r *state.Release) (values []string) {
	for _, revision := range r.History {
		if c := v.ReleaseContent(r.Name, revision.Number); c != nil {
			values = append(values, c.Content.Sensitive...)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// hookSteps returns the steps for the hooks of an event, in the order in which they run.
func (p *Planner) hookSteps(c *appspec.Content, revision uint64, event appspec.Event) (steps []appspec.Step) {
	if p.release.NoHooks {
		return nil
	}
	hooks := slices.SortedFunc(slices.Values(c.Hooks), func(a, b appspec.Hook) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), strings.Compare(a.Service.Name, b.Service.Name))
	})
	for _, h := range hooks {
		if slices.Contains(h.Events, event) {
			step := newStep(appspec.StepHook, revision)
			step.Hook, step.Event = h.Service.Name, event
			steps = append(steps, step)
		}
	}
	return steps
}

// withHooks surrounds steps with the hooks of two events.
func (p *Planner) withHooks(c *appspec.Content, revision uint64, pre, post appspec.Event, steps ...appspec.Step) []appspec.Step {
	return slices.Concat(p.hookSteps(c, revision, pre), steps, p.hookSteps(c, revision, post))
}

func newStep(t appspec.StepType, revision uint64) appspec.Step {
	return appspec.Step{Type: t, State: appspec.StepPending, Revision: revision}
}
