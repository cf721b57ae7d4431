package compose

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/api/stackspec"
)

// This file compares the variables of a deploy with those that the stack has stored. It quotes no value.

// review refuses to lose a stored value. Its notes say what the stack has supplied, kept and lost.
func (in *input) review(o Options, next *stackspec.Inputs) (notes []string, _ error) {
	m := &in.memory
	if o.Replays {
		return nil, nil
	}
	var emptied, kept, keptFromShell, fromShell []string
	changedBy := map[string][]string{} // names by file
	for _, v := range next.Variables {
		old, isKnown := m.earlier(v)
		isOther := func(value string) bool { return value != v.Value }
		switch {
		case v.IsOverride() && slices.ContainsFunc(m.variables.offered[v.Name], isOther):
			kept = append(kept, v.Name)
		case slices.Contains(o.outlasting, v.Name+"="+v.Value):
			keptFromShell = append(keptFromShell, v.Name)
			continue
		case v.Value == "" && old.Value != "":
			emptied = append(emptied, v.Name)
		case !isKnown || old.Value != v.Value:
			changedBy[v.File] = append(changedBy[v.File], v.Name)
		}
		if file, isDefined := m.variables.defined[v.Name]; v.Origin == stackspec.FromShell && isDefined && isOther(file.Value) && len(o.EnvFiles) > 0 {
			fromShell = append(fromShell, v.Name)
		}
	}
	removed := m.removed(next)
	var removedNames []string
	for _, v := range removed {
		changedBy[v.File] = append(changedBy[v.File], v.Name)
		removedNames = append(removedNames, v.Name)
	}
	add := func(format string, names []string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf(format, strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")))
		}
	}
	add("Using the stack's copy of %s", m.substituted)
	add("Using the stack's value of %s", m.suppliedNames())
	add("Keeping %s from 'shoal env', although the files or the shell disagree", kept)
	add("Keeping %s from the shell of an earlier deploy; 'shoal env unset' returns to the env file", keptFromShell)
	add("Using %s from the shell instead of the env file", fromShell)
	add("Removing %s, which the env files no longer define", removedNames)
	return notes, errors.Join(emptiedError(o.Stack, emptied), in.checkOtherCheckout(o, next, changedBy))
}

func (m *memory) suppliedNames() (names []string) {
	for name := range m.variables.fromStack {
		if m.variables.used[name] {
			names = append(names, name)
		}
	}
	return names
}

// removed returns the stored variables whose line was deleted from a file that is still read.
func (m *memory) removed(next *stackspec.Inputs) (variables []stackspec.Variable) {
	for _, old := range m.stored.Variables {
		isRead := slices.ContainsFunc(next.Files, func(f stackspec.InputFile) bool { return f.Name == old.File })
		isWanted := old.Origin == stackspec.FromEnvFile || m.variables.used[old.Name]
		remains := slices.ContainsFunc(next.Variables, func(v stackspec.Variable) bool {
			return v.Name == old.Name && (v.File == old.File || old.Origin != stackspec.FromEnvFile || v.IsOverride())
		})
		if isRead && isWanted && !remains {
			variables = append(variables, old)
		}
	}
	return variables
}

func emptiedError(stack string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	names = slices.Compact(names)
	return fmt.Errorf(`the stack has a value for %s, which would become empty: supply it, or first run "shoal env set %s %s="`,
		strings.Join(names, ", "), stack, strings.Join(names, "= "))
}
