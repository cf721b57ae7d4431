package control

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// PlanValueSet makes data the newest version of a name, unless it is that already,
// and gives it to the services that follow the name, each by a revision of its
// own: a rollback of the service then brings back the version before.
func PlanValueSet(k query.ValueKind, v *state.View, ref, newID string, data []byte) ([]state.Change, api.ValueSet, error) {
	old, err := k.Find(v, ref)
	if err != nil {
		return nil, api.ValueSet{}, err
	}
	old = k.Newest(v, old.Spec.Name)
	x := &query.Value{ID: newID, Number: old.Number + 1, Spec: old.Spec}
	x.Spec.Data = data
	if k == query.SecretValue {
		x.Replaced = query.ReplacedValues(v, old.Spec.Name)
	}
	if err := validate.CheckValueData(k, x.Spec); err != nil { // it may have become a template that cannot be read
		return nil, api.ValueSet{}, err
	}
	set := api.ValueSet{ID: old.ID, Version: old.Number}
	var changes []state.Change
	if !k.Same(data, old.Spec.Data) {
		set = api.ValueSet{ID: x.ID, Version: x.Number, New: true}
		changes = append(changes, state.Put(k.Object(x)))
	}
	if err := checkRoutesAfter(v, old.ID, changes); err != nil {
		return nil, api.ValueSet{}, err
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, api.ValueSet{}, err
	}
	set.Rolled, set.Kept = []string{}, []string{}
	for _, s := range UsersOfOlder(k, v, old.Spec.Name, set.ID) {
		revised, follows, err := PlanValueRoll(k, draft.View(), s, map[string]string{old.Spec.Name: set.ID})
		if err == nil {
			err = draft.Add(revised)
		}
		switch {
		case err != nil:
			return nil, api.ValueSet{}, err
		case !follows:
			set.Kept = append(set.Kept, s.Spec.Name)
		case !s.Stopped: // clients wait for these
			set.Rolled = append(set.Rolled, s.Spec.Name)
		}
		changes = append(changes, revised...)
	}
	if k == query.SecretValue {
		set.Warnings = secretWarnings(draft.View(), k.Get(draft.View(), set.ID))
	}
	return changes, set, nil
}

// PlanValueRoll gives a service the versions of the names that it follows, in one revision. ids has them by name.
func PlanValueRoll(k query.ValueKind, v *state.View, s *state.Service, ids map[string]string) (_ []state.Change, follows bool, _ error) {
	next := Proposal{Service: *s, Run: v.RunOf(s), Now: time.Now().UTC(), keepsSkipped: true}
	next.UpdateStatus = nil
	var rolled []string
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if roll(k, v, &next.Spec, name, ids[name]) {
			rolled = append(rolled, name)
		}
	}
	// A job without a schedule has already run with its version.
	oneOff := query.IsJob(s.Spec.Mode) && !v.JobPolicy(s).Scheduled()
	if oneOff || len(rolled) == 0 {
		return nil, false, nil
	}
	changes, err := next.Accept(v, s)
	if err != nil {
		return nil, false, fmt.Errorf("update service %s, which uses %s %s: %w", s.Spec.Name, k, strings.Join(rolled, ", "), err)
	}
	return changes, true, nil
}

// UsersOfOlder are the services that use another version of a name, by name.
func UsersOfOlder(k query.ValueKind, v *state.View, name, newest string) []*state.Service {
	found := map[string]*state.Service{}
	for _, x := range k.Versions(v, name) {
		if x.ID == newest {
			continue
		}
		for s := range v.ServicesUsing(x.ID) {
			if s.OneOff == nil {
				found[s.Spec.Name] = s
			}
		}
	}
	sorted := make([]*state.Service, 0, len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		sorted = append(sorted, found[name])
	}
	return sorted
}

// roll makes the references of a spec that follow a name refer to its version
// id. It reports false if none did.
func roll(k query.ValueKind, v *state.View, spec *swarm.ServiceSpec, name, id string) (rolled bool) {
	k.MapReferences(spec, func(ref, refName string) string {
		if x := k.Get(v, ref); x != nil && x.Spec.Name == name && refName == name && ref != id {
			rolled = true
			return id
		}
		return ref
	})
	return rolled
}

// PlanValueLabels changes the labels: a value itself never changes.
func PlanValueLabels(k query.ValueKind, v *state.View, ref string, version uint64, spec swarm.SecretSpec) ([]state.Change, error) {
	old, err := k.Find(v, ref)
	switch {
	case err != nil:
		return nil, err
	case !old.AnswersTo(spec.Name), spec.Data != nil && !k.Same(spec.Data, old.Spec.Data):
		return nil, apierr.RPCInvalid("only updates to Labels are allowed")
	case version != old.Version.Index:
		return nil, apierr.OutOfSequence()
	}
	x := *old
	x.Spec.Labels = spec.Labels
	return []state.Change{state.Put(k.Object(&x))}, nil
}

// PlanValueRemoval removes a name with all its versions, or the one older version
// that ref means.
func PlanValueRemoval(k query.ValueKind, v *state.View, ref string) (changes []state.Change, err error) {
	x, err := k.Find(v, ref)
	if err != nil {
		return nil, err
	}
	if kind, name := query.ClusterUser(v, x.ID); kind != "" {
		return nil, apierr.RPCInvalid("%s '%s' is in use by %s %s", k, x.Spec.Name, kind, name)
	}
	doomed := []*query.Value{x}
	if k.IsNewest(v, x) {
		doomed = k.Versions(v, x.Spec.Name)
	}
	users := map[string]bool{}
	for _, d := range doomed {
		for s := range v.ServicesUsing(d.ID) {
			users[s.Spec.Name] = true
		}
		for s := range query.JobsUsing(v, d.ID) {
			users[s.Spec.Name] = true
		}
		for s := range query.RoutesUsing(v, d.ID) {
			users[s.Spec.Name] = true
		}
		for s := range query.PoliciesUsing(v, d.ID) {
			users[s.Spec.Name] = true
		}
		changes = append(changes, state.Delete(state.Kind(k), d.ID))
	}
	if len(users) > 0 {
		word := "services"
		if len(users) == 1 {
			word = "service"
		}
		names := strings.Join(slices.Sorted(maps.Keys(users)), ", ")
		return nil, apierr.RPCInvalid("%s '%s' is in use by the following %s: %s", k, x.Spec.Name, word, names)
	}
	return changes, nil
}

// PlanValueCreate stores the first version of a secret or config.
func PlanValueCreate(k query.ValueKind, v *state.View, x *query.Value) ([]state.Change, error) {
	if k.Newest(v, x.Spec.Name) != nil {
		return nil, apierr.RPCExists("%s %s already exists", k, x.Spec.Name)
	}
	return []state.Change{state.Put(k.Object(x))}, nil
}

// resolveValues refuses a spec that refers to a secret or config which there
// is not. What a service newly refers to by a plain name is its newest version,
// also when the client has looked it up a moment too early; old, if not nil, is
// the spec before, whose versions stay as they are.
func resolveValues(v *state.View, spec, old *swarm.ServiceSpec) error {
	var had []string
	if old != nil {
		had = slices.Collect(state.ValuesOf(old))
	}
	for _, k := range []query.ValueKind{query.SecretValue, query.ConfigValue} {
		var missing []string
		k.MapReferences(spec, func(id, name string) string {
			x := k.Get(v, id)
			switch {
			case x == nil || !x.AnswersTo(name):
				missing = append(missing, name)
			case name == x.Spec.Name && !slices.Contains(had, id):
				return k.Newest(v, name).ID
			}
			return id
		})
		switch len(missing) {
		case 0:
		case 1:
			return apierr.RPCInvalid("%s not found: %s", k, missing[0])
		default:
			return apierr.RPCInvalid("%ss not found: %s", k, strings.Join(missing, ", "))
		}
	}
	return nil
}
