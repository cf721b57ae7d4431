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

// OwnVariables names the variables that have been set or unset on a clone. A value that a deploy has brought to both stacks is the source's.
func OwnVariables(v *state.View, c *state.Clone) (names []string) {
	theirs := storedVariables(v, c.Source)
	for _, variable := range storedVariables(v, c.Stack) {
		isInherited := variable.UpdatedAt.Equal(c.Inherited[variable.Name]) || !variable.IsOverride() && IsShared(variable, theirs)
		if !isInherited {
			names = append(names, variable.Name)
		}
	}
	return slices.Compact(names)
}

// IsShared reports whether a clone's variable has a value that the source has, or has had.
func IsShared(own stackspec.Variable, ofSource []stackspec.Variable) bool {
	return slices.ContainsFunc(ofSource, func(other stackspec.Variable) bool { return other.Name == own.Name && other.HasHad(own.Value) })
}

func storedVariables(v *state.View, stack string) (variables []stackspec.Variable) {
	for r := range v.Whole().StackRevisions(stack) {
		if r.Inputs != nil && r.Outcome != stackspec.RolledBack {
			variables = r.Inputs.Variables
		}
	}
	return variables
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
