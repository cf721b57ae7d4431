package query

import (
	"slices"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// addClone completes the description of a stack that is a clone.
func addClone(v *state.View, out *stackspec.Stack) {
	c := v.Clone(out.Name)
	if c == nil {
		return
	}
	out.Clone = &stackspec.Clone{
		Source: c.Source, Phase: c.Phase, Message: c.Message, Operation: c.Operation, DataAt: c.DataAt, Volumes: len(c.Volumes), Bytes: c.Bytes,
		Hosts: c.Hosts, Outbound: c.Outbound, Temporary: c.IsTemporary(), OwnVariables: OwnVariables(v, c),
	}
	switch {
	case out.Phase == stackspec.Removing:
	case !c.Phase.IsFinal():
		out.Phase = stackspec.Cloning
	case out.Phase == stackspec.Cloning:
		out.Phase = stackspec.Failed
		out.Message = c.Message
	}
}

// OwnVariables names the variables that have been set or unset on a clone.
func OwnVariables(v *state.View, c *state.Clone) (names []string) {
	var inputs stackspec.Inputs
	for r := range v.Whole().StackRevisions(c.Stack) {
		if r.Inputs != nil && r.Outcome != stackspec.RolledBack {
			inputs = *r.Inputs
		}
	}
	for _, variable := range inputs.Variables {
		if !variable.UpdatedAt.Equal(c.Inherited[variable.Name]) {
			names = append(names, variable.Name)
		}
	}
	return slices.Compact(names)
}

// CheckCloned refuses to change a stack while it is being cloned, or if it is a temporary clone.
func CheckCloned(v *state.View, stack string) error {
	c := v.Clone(stack)
	switch {
	case c.IsTemporary():
		return apierr.Conflict(`stack %s belongs to a rehearsal or a drill of stack %s, and is removed with it: for a copy that stays, run "shoal clone %[2]s %[2]s-test"`, stack, c.Source)
	case c != nil && !c.Phase.IsFinal():
		return apierr.Conflict(`stack %s is being cloned from %s: wait for that, or run "shoal stack rm %[1]s"`, stack, c.Source)
	}
	return nil
}
