// Package audit words the records of the audit log, and decides in which timelines they appear.
package audit

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/core/specdiff"
	"shoal/internal/id"
	"shoal/internal/text/author"
	"shoal/internal/text/plain"
	"shoal/manager/authz"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

const (
	// MaxRecords are kept in the state, about 4 MB. Every one is in a daemon's log as well.
	MaxRecords = 10000
	// MaxAccesses of them are accesses to containers, so that a script cannot displace the changes.
	MaxAccesses = 2000

	maxActionBytes = 500
	maxStacks      = 50
)

// Author returns who has sent a request, for records only.
func Author(r *http.Request) string {
	return author.Join(r.Header.Get(api.UserHeader), authz.CallerOf(r.Context()).String())
}

// Action returns the sentence of a record without its author. It also words records that have stored none.
func Action(a *state.Audit) string {
	if a.Action != "" {
		return a.Action
	}
	p, ref, isKnown := phraseOf(a.Call)
	if !isKnown || !isChange(a) {
		return plain.Line(readAction(strings.Join(a.What, ", ")), maxActionBytes)
	}
	return p.about(nameIn(a, p.kind, ref))
}

// isChange tells a change from a read of secret data, whose What is a phrase.
func isChange(a *state.Audit) bool {
	return len(a.What) == 0 || strings.HasPrefix(a.What[0], "put ") || strings.HasPrefix(a.What[0], "remove ")
}

func readAction(what string) string {
	switch verb, rest, _ := strings.Cut(what, " "); verb {
	case "download":
		return "started to download " + rest
	case "certificate":
		return "issued a " + what
	}
	return what
}

func (p phrase) about(name string) string {
	return plain.Line(strings.Replace(p.text, "%s", name, 1), maxActionBytes)
}

// nameIn returns the name of the object that a record is about.
func nameIn(a *state.Audit, kind state.Kind, ref string) string {
	if ref != "" && !id.Valid(ref) {
		return ref
	}
	for _, what := range a.What {
		_, object, _ := strings.Cut(what, " ")
		if name, isOfKind := strings.CutPrefix(object, string(kind)+" "); isOfKind {
			return name
		}
	}
	return ref
}

// Describe completes the record of changes to v, if the cluster can store that.
func Describe(v *state.View, a *state.Audit, changes []state.Change) {
	p, ref, isKnown := phraseOf(a.Call)
	if !isKnown || !isChange(a) {
		a.Action = Action(a)
		return
	}
	name := nameIn(a, p.kind, ref)
	if p.kind != "" {
		name = cmp.Or(v.NameOf(p.kind, ref), name)
	}
	a.Action = p.about(name)
	a.Topic = p.topic
	switch p.kind {
	case state.KindService:
		describeService(v, a, p, name, changes)
	case state.KindStack:
		describeRevision(a, changes)
	case state.KindRelease:
		describeRelease(v, a, changes)
	case state.KindNode:
		describeNode(v, a, changes)
		return
	default:
	}
	if a.Topic != "" {
		a.Stacks = stacksOf(v, p.kind, name, changes)
	}
	describeClone(a, changes)
}

// describeClone puts a clone in the timelines of both stacks. A rehearsal has its own entry there.
func describeClone(a *state.Audit, changes []state.Change) {
	for _, c := range changes {
		switch o := c.Object().(type) {
		case *state.Clone:
			if o.Phase == stackspec.CloneClearing {
				a.Action = "cloned stack " + o.Source + " as " + o.Stack
				a.Stacks = []string{o.Source, o.Stack}
			}
		case *state.Rehearsal:
			if o.CreatedAt.IsZero() {
				a.Action = "started a rehearsal of stack " + o.Status.Stack
				a.Stacks = nil
			}
		}
	}
}

// stacksOf returns the stacks in whose timelines a record appears. Only a secret or a config, which each of them
// uses, appears in several.
func stacksOf(v *state.View, kind state.Kind, name string, changes []state.Change) (stacks []string) {
	if kind == state.KindStack || kind == state.KindRelease || kind == state.KindGitSource {
		return []string{name}
	}
	for _, c := range changes {
		object := cmp.Or(c.Object(), v.Object(c.Kind(), c.Key()))
		if stack, hasOwner := rbac.StackOf(v, object); hasOwner && !slices.Contains(stacks, stack) {
			stacks = append(stacks, stack)
		}
	}
	switch {
	case kind == state.KindSecret, kind == state.KindConfig:
		return stacks[:min(len(stacks), maxStacks)]
	case len(stacks) > 1: // an object whose owner is created with it counts as outside stacks
		stacks = slices.DeleteFunc(stacks, func(stack string) bool { return stack == "" })
	}
	if len(stacks) > 1 {
		return nil
	}
	return stacks
}

func describeRevision(a *state.Audit, changes []state.Change) {
	for _, c := range slices.Backward(changes) {
		r, isRevision := c.Object().(*state.StackRevision)
		if isRevision && r.CreatedAt.IsZero() {
			a.Revision = r.Number
			a.Commit = r.Commit
			a.Action = RevisionAction(r)
			return
		}
	}
	if a.Topic == timeline.Deploy { // it only waits for the current revision again
		a.Topic = timeline.Change
		a.Action += " again, without changes"
	}
}

// describeRelease names the revision that a request adds. If a hook fails, the stack gets none.
func describeRelease(v *state.View, a *state.Audit, changes []state.Change) {
	for _, c := range changes {
		release, isRelease := c.Object().(*state.Release)
		if !isRelease {
			continue
		}
		r := release.Latest()
		isSame := func(old appspec.Revision) bool { return old.Number == r.Number }
		if slices.ContainsFunc(query.Deref(v.Release(release.Name)).History, isSame) {
			return
		}
		a.Action = fmt.Sprintf("started to deploy revision %d of release %s", r.Number, release.Name)
		if r.RollbackTo != 0 {
			a.Action = fmt.Sprintf("started to roll back release %s to revision %d, as revision %d", release.Name, r.RollbackTo, r.Number)
		}
		a.Action += fromCommit(r.Commit)
	}
}

func fromCommit(c stackspec.Commit) string {
	if c == (stackspec.Commit{}) {
		return ""
	}
	return ", from commit " + c.String()
}

// RevisionAction words the creation of a revision.
func RevisionAction(r *state.StackRevision) string {
	action := fmt.Sprintf("deployed revision %d of stack %s", r.Number, r.Stack)
	switch {
	case r.RollbackTo != 0:
		action = fmt.Sprintf("rolled back stack %s to revision %d, as revision %d", r.Stack, r.RollbackTo, r.Number)
	case r.ReleaseRollback:
		action = fmt.Sprintf("rolled back stack %s, as revision %d", r.Stack, r.Number)
	}
	return action + fromCommit(r.Commit)
}

func describeService(v *state.View, a *state.Audit, p phrase, name string, changes []state.Change) {
	a.Service = name
	old := v.ServiceByName(name)
	if old != nil && old.OneOff != nil {
		a.Topic = ""
		return
	}
	for _, c := range changes {
		if run, isService := c.Object().(*state.Service); isService && run.OneOff != nil && strings.HasSuffix(p.call, "/run") {
			a.Action = fmt.Sprintf("started the one-off task %s of service %s", run.Spec.Name, name) // its logs have this name
		}
	}
	if old == nil || !strings.HasSuffix(p.call, "/update") {
		return
	}
	draft := state.NewDraft(v)
	if draft.Add(changes) == nil && draft.View().Service(old.ID) != nil {
		describeUpdate(a, v, draft.View(), old.ID)
	}
}

// describeUpdate says what an update of a service does, because Docker's API has one route for all of it.
func describeUpdate(a *state.Audit, before, after *state.View, serviceID string) {
	old := before.Service(serviceID)
	next := after.Service(serviceID)
	lines := specdiff.ServiceLines(withDefaults(before, old), withDefaults(after, next))
	isOnly := func(path string) bool {
		return len(lines) > 0 && !slices.ContainsFunc(lines, func(l specdiff.Line) bool { return l.Path != path })
	}
	restored := query.Deref(after.Revision(serviceID, next.Revision)).RollbackTo
	switch {
	case restored != 0 && next.Revision != old.Revision:
		a.Topic = timeline.Rollback
		a.Action = fmt.Sprintf("rolled back service %s to its revision %d", a.Service, restored)
	case isOnly("Mode.Replicated.Replicas"):
		a.Topic = timeline.Scale
		a.Action = Scaling(a.Service, old.Replicas(), next.Replicas())
	case isOnly("TaskTemplate.ForceUpdate"):
		a.Action = "restarted service " + a.Service
	case len(lines) > 0:
		a.Action = plain.Line(a.Action+": "+specdiff.Settings(lines), maxActionBytes)
	}
}

// withDefaults hides the difference that a client makes by sending the defaults back.
func withDefaults(v *state.View, s *state.Service) stackspec.Service {
	spec := query.StackService(v, s)
	spec.ServiceSpec = query.InsertDefaults(spec.ServiceSpec, s.Routed())
	return spec
}

// Scaling words a change of the replica count.
func Scaling(service string, from, to int) string {
	noun := "replicas"
	if to == 1 {
		noun = "replica"
	}
	return fmt.Sprintf("scaled service %s from %d to %d %s", service, from, to, noun)
}

// Accesses returns the records of accesses to containers, oldest first.
func Accesses(v *state.View) (records []*state.Audit) {
	for a := range v.Audits() {
		if strings.Contains(a.Call, " /containers/") {
			records = append(records, a)
		}
	}
	return records
}

// Removals returns when users have last asked to remove stacks or to uninstall their releases, by name.
func Removals(v *state.View) map[string]time.Time {
	times := map[string]time.Time{}
	for a := range v.Audits() {
		for _, stack := range a.Stacks {
			if a.Call == "DELETE /shoal/v1/stacks/"+stack || a.Call == "POST /shoal/v1/releases/"+stack+"/uninstall" {
				times[stack] = a.Time()
			}
		}
	}
	return times
}
