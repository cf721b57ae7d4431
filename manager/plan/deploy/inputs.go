package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// InputsLevel is the feature level from which stacks store their inputs.
const InputsLevel = 6

// Inputs returns those of the last deploy of a stack that has not failed, or nil. The stack may have been removed.
func Inputs(v *state.View, stack string) *stackspec.Inputs {
	return lastInputs(v, stack, stackspec.Deployed, "")
}

// confirmedInputs is Inputs without the deploy that is under way, which a rollback undoes.
func confirmedInputs(v *state.View, stack string) *stackspec.Inputs {
	return lastInputs(v, stack, stackspec.Deployed)
}

func lastInputs(v *state.View, stack string, outcomes ...stackspec.Phase) (found *stackspec.Inputs) {
	if kept := v.KeptInputs(stack); kept != nil {
		found = &kept.Inputs
	}
	for r := range v.StackRevisions(stack) {
		if r.Inputs != nil && slices.Contains(outcomes, r.Outcome) {
			found = r.Inputs
		}
	}
	return found
}

// CheckInputs refuses what no stack can store. It quotes no value.
func CheckInputs(in *stackspec.Inputs) error {
	if in == nil {
		return nil
	}
	size := 0
	for _, f := range in.Files {
		size += len(f.Name) + len(f.Data)
	}
	for _, v := range in.Variables {
		if v.Name == "" || strings.ContainsRune(v.Name+v.Value, 0) {
			return apierr.Invalid("invalid Inputs: variable %q has no name, or a NUL byte: remove it", v.Name)
		}
		size += len(v.Name) + len(v.Value)
	}
	if size > stackspec.MaxInputBytes {
		return apierr.Invalid("the compose files, env files and variables have %d bytes, but a stack stores at most %d: move large values to configs or secrets",
			size, stackspec.MaxInputBytes)
	}
	return nil
}

// FillUnchanged gives the secrets and configs that a deploy lists as unchanged the values that the stack has.
func FillUnchanged(v *state.View, stack string, d *stackspec.Deploy) error {
	var faults apierr.List
	fill := func(k query.ValueKind, name string, data *[]byte) {
		if len(*data) > 0 || !slices.Contains(d.Unchanged, name) {
			return
		}
		stored := k.Newest(v, name)
		if stored == nil || stored.Spec.Labels[stackspec.Label] != stack {
			faults.Add(string(k), name, apierr.Precondition("the stack has no value for it: deploy from a checkout that has its file"))
			return
		}
		*data = stored.Spec.Data
	}
	for i := range d.Spec.Secrets {
		fill(query.SecretValue, d.Spec.Secrets[i].Name, &d.Spec.Secrets[i].Data)
	}
	for i := range d.Spec.Configs {
		fill(query.ConfigValue, d.Spec.Configs[i].Name, &d.Spec.Configs[i].Data)
	}
	return faults.Err()
}

// WithoutFiles returns the inputs of a stack for a deploy whose spec was made in another way, or nil if it has none.
func WithoutFiles(v *state.View, stack string) *stackspec.Inputs {
	return needingCheckout(Inputs(v, stack))
}

// needingCheckout returns a copy of inputs that no longer describe the stack, or nil for nil.
func needingCheckout(in *stackspec.Inputs) *stackspec.Inputs {
	if in == nil {
		return nil
	}
	next := *in
	next.NeedsCheckout = true
	return &next
}

// updateInputs stores the inputs of a deploy that changes nothing else.
func (p *StackPlan) updateInputs(s *state.Stack) {
	r := p.base.StackRevision(s.Name, s.Revision)
	if r == nil || p.back != nil || p.inputs == nil || state.SameJSON(r.Inputs, p.inputs) {
		return
	}
	next := *r
	next.Inputs = p.inputs
	p.Changes = append(p.Changes, state.Put(&next))
}

// keepInputs lets the variables of a stack outlast its revisions.
func keepInputs(v *state.View, stack string, isExpiring bool) []state.Change {
	in := Inputs(v, stack)
	if in == nil || len(in.Variables) == 0 {
		return nil
	}
	isExpiring = isExpiring || query.Deref(v.KeptInputs(stack)).Expiring
	return []state.Change{state.Put(&state.KeptInputs{Stack: stack, Inputs: *in, Expiring: isExpiring})}
}

// checkBase refuses a deploy that began at a revision, if a user has deployed or rolled back the stack since.
func checkBase(v *state.View, name string, base uint64) error {
	s := v.Stack(name)
	if s == nil || s.Going() {
		return nil
	}
	wasRecreated := s.Revision < base
	var newer *state.StackRevision
	for r := range v.StackRevisions(name) {
		isInEffect := r.Author != stackspec.Automatic && r.Outcome != stackspec.RolledBack
		if isInEffect && (r.Number > base || wasRecreated) {
			newer = r
		}
	}
	if newer == nil {
		return nil
	}
	return apierr.Conflict(`stack %s has changed since this deploy began: %s has deployed revision %d; `+
		`see "shoal stack history %[1]s", and deploy again if your files are newer`, name, cmp.Or(newer.Author, "another client"), newer.Number)
}

// restoredInputs returns those of the revision that a rollback restores, with the overrides of now, which may be nil.
// It also names the variables that change.
func restoredInputs(r *state.StackRevision, now *stackspec.Inputs) (_ *stackspec.Inputs, warnings []string) {
	if now == nil {
		return r.Inputs, nil
	}
	if r.Inputs == nil {
		return needingCheckout(now), nil
	}
	next := *r.Inputs
	next.Checkouts = now.Checkouts
	next.Trusted = now.Trusted
	next.Variables = slices.Clone(next.Variables)
	for _, override := range now.Variables {
		if override.IsOverride() {
			next.Variables = slices.DeleteFunc(next.Variables, func(v stackspec.Variable) bool { return v.Name == override.Name })
			next.Variables = append(next.Variables, override)
		}
	}
	slices.SortStableFunc(next.Variables, func(a, b stackspec.Variable) int { return strings.Compare(a.Name, b.Name) })
	if changed := changedVariables(now.Variables, next.Variables); len(changed) > 0 {
		warnings = append(warnings, fmt.Sprintf("these variables return to revision %d: %s", r.Number, strings.Join(changed, ", ")))
	}
	return &next, warnings
}

func changedVariables(from, to []stackspec.Variable) (names []string) {
	isIn := func(list []stackspec.Variable, v stackspec.Variable) bool {
		return slices.ContainsFunc(list, func(o stackspec.Variable) bool { return o.Name == v.Name && o.Value == v.Value })
	}
	for _, v := range slices.Concat(from, to) {
		if !isIn(from, v) || !isIn(to, v) {
			names = append(names, v.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
