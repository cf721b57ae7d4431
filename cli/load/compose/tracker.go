package compose

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/stackspec"
	"shoal/cli/localfile"
)

// maxFormerValues is how many earlier values of a variable are recognized in a stale file.
const maxFormerValues = 20

// tracker follows where variables come from, and which of them the files use.
type tracker struct {
	shell types.Mapping
	// defined has the variables of the files for interpolation, and ofServices those of env_file. Their File is a path.
	defined    map[string]stackspec.Variable
	ofServices []stackspec.Variable
	// fromStack has the stored variables that nothing else supplies.
	fromStack map[string]stackspec.Variable
	// offered has the values that the shell and the files have for each override.
	offered map[string][]string
	used    map[string]bool
	// seen has the values that were interpolated. In an included project, they can differ from those of input.env.
	seen map[string]string
	// isAmbiguous means that included projects disagree on a value.
	isAmbiguous bool
}

// override returns what "shoal env" has done to a variable.
func (m *memory) override(name string) (stackspec.Variable, bool) {
	i := slices.IndexFunc(m.stored.Variables, func(v stackspec.Variable) bool { return v.Name == name && v.IsOverride() })
	if i < 0 {
		return stackspec.Variable{}, false
	}
	return m.stored.Variables[i], true
}

// applyOverrides replaces or removes the variables in vars that have an override.
func (m *memory) applyOverrides(vars types.Mapping) {
	for _, v := range m.stored.Variables {
		value, isOffered := vars[v.Name]
		if !v.IsOverride() || !isOffered {
			continue
		}
		put(&m.variables.offered, v.Name, append(m.variables.offered[v.Name], value))
		vars[v.Name] = v.Value
		if v.Origin == stackspec.FromUnset {
			delete(vars, v.Name)
		}
	}
}

// startEnv returns the variables of the shell, with the overrides.
func (m *memory) startEnv(shell []string) types.Mapping {
	m.variables.shell = types.NewMapping(shell)
	env := m.variables.shell.Clone()
	m.applyOverrides(env)
	for _, v := range m.stored.Variables {
		if v.Origin == stackspec.FromSet {
			env[v.Name] = v.Value
		}
	}
	return env
}

// inEnvFile returns the lookup for the references in an env file.
func (m *memory) inEnvFile(lookup envLookup) envLookup {
	return func(name string) (string, bool) {
		put(&m.variables.used, name, true)
		if v, isOverridden := m.override(name); isOverridden {
			return v.Value, v.Origin == stackspec.FromSet
		}
		if value, isSet := lookup(name); isSet {
			return value, true
		}
		i := slices.IndexFunc(m.stored.Variables, func(v stackspec.Variable) bool { return v.Name == name && v.Origin == stackspec.FromShell })
		if i < 0 {
			return "", false
		}
		return m.stored.Variables[i].Value, true
	}
}

// addStored adds the stored variables that nothing else supplies, unless their line was deleted from a file.
func (in *input) addStored() {
	m := &in.memory
	for _, v := range m.stored.Variables {
		path := m.pathOf(v.File)
		var isSupplied bool
		switch v.Origin {
		case stackspec.FromShell:
		case stackspec.FromFile:
			isSupplied = slices.Contains(in.envFiles, path)
		case stackspec.FromInclude:
			isSupplied = !m.replays && !errors.Is(localfile.Check(path, maxFile), localfile.ErrMissing)
		default:
			continue
		}
		if _, isSet := in.env[v.Name]; !isSet && !isSupplied {
			in.env[v.Name] = v.Value
			put(&m.variables.fromStack, v.Name, v)
		}
	}
}

// see records the value that is interpolated for a variable.
func (t *tracker) see(name, value string) {
	earlier, isKnown := t.seen[name]
	t.isAmbiguous = t.isAmbiguous || isKnown && earlier != value
	if earlier == "" {
		put(&t.seen, name, value)
	}
}

// superseded returns the overrides for which the shell or a file has a value that the stack has not had.
func (m *memory) superseded() (names []string) {
	for name, values := range m.variables.offered {
		v, _ := m.override(name)
		isNew := func(value string) bool { return isNewFor(v, value) }
		if !m.replays && slices.ContainsFunc(values, isNew) {
			names = append(names, name)
		}
	}
	return names
}

// outlasting returns, as NAME=VALUE, the stored values from the shell that an env file still disagrees with in the same way.
func (m *memory) outlasting() (pairs []string) {
	for _, v := range m.stored.Variables {
		_, isInShell := m.variables.shell[v.Name]
		inFile, isDefined := m.variables.defined[v.Name]
		if v.Origin == stackspec.FromShell && !isInShell && isDefined && v.InFile == stackspec.DigestOfValue(inFile.Value) {
			pairs = append(pairs, v.Name+"="+v.Value)
		}
	}
	return pairs
}

// variables returns those that the stack is to store.
func (in *input) variables() (all []stackspec.Variable) {
	m := &in.memory
	for _, v := range m.stored.Variables {
		offered := m.variables.offered[v.Name]
		staysUnused := v.Origin == stackspec.FromShell && !m.variables.used[v.Name]
		if v.Origin == stackspec.FromSet || v.Origin == stackspec.FromUnset && len(offered) > 0 || staysUnused {
			v.Former = withFormer(v.Former, offered...)
			all = append(all, v)
		}
	}
	for name := range m.variables.used {
		if v, isSet := in.interpolated(name); isSet {
			all = append(all, m.withHistory(v))
		}
	}
	for _, v := range m.variables.ofServices {
		v.File = m.nameOf(v.File)
		_, isOverridden := m.override(v.Name)
		isListed := slices.ContainsFunc(all, func(o stackspec.Variable) bool { return o.Name == v.Name && o.File == v.File })
		if !isOverridden && !isListed {
			all = append(all, m.withHistory(v))
		}
	}
	slices.SortFunc(all, func(a, b stackspec.Variable) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.File, b.File))
	})
	return all
}

// interpolated returns a variable that is set, and has no override.
func (in *input) interpolated(name string) (stackspec.Variable, bool) {
	t := &in.memory.variables
	if _, isOverridden := in.memory.override(name); isOverridden || name == projectName {
		return stackspec.Variable{}, false
	}
	if value, isSet := t.shell[name]; isSet {
		v := stackspec.Variable{Name: name, Value: value, Origin: stackspec.FromShell}
		if inFile, isDefined := t.defined[name]; isDefined && inFile.Value != value {
			v.InFile = stackspec.DigestOfValue(inFile.Value)
		}
		return v, true
	}
	if v, isSet := t.fromStack[name]; isSet {
		return v, true
	}
	v, isSet := t.defined[name]
	v.File = in.memory.nameOf(v.File)
	return v, isSet
}

// define records the variables that a file for interpolation has added to found.
func (t *tracker) define(path string, origin stackspec.Origin, before, found types.Mapping) {
	for name, value := range found {
		earlier, wasSet := before[name]
		isOfProject := origin == stackspec.FromInclude && t.defined[name].Origin == stackspec.FromFile
		if (!wasSet || earlier != value) && !isOfProject {
			put(&t.defined, name, stackspec.Variable{Name: name, Value: value, Origin: origin, File: path})
		}
	}
}

// defineForService records the variables of an env_file.
func (t *tracker) defineForService(path string, vars types.Mapping) {
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		t.ofServices = append(t.ofServices, stackspec.Variable{Name: name, Value: vars[name], Origin: stackspec.FromEnvFile, File: path})
	}
}

// earlier returns the stored variable that v succeeds.
func (m *memory) earlier(v stackspec.Variable) (found stackspec.Variable, ok bool) {
	for _, old := range m.stored.Variables {
		bothInterpolated := old.Origin != stackspec.FromEnvFile && v.Origin != stackspec.FromEnvFile
		switch {
		case old.Name != v.Name:
		case old.File == v.File:
			return old, true
		case bothInterpolated || old.Origin == superseded:
			found = old
			ok = true
		}
	}
	return found, ok
}

func (m *memory) withHistory(v stackspec.Variable) stackspec.Variable {
	old, isKnown := m.earlier(v)
	v.Former = old.Former
	v.UpdatedAt = old.UpdatedAt
	if !isKnown || old.Value != v.Value {
		v.UpdatedAt = time.Now().UTC().Truncate(time.Second)
		v.Former = withFormer(old.Former, old.Value)
	}
	return v
}

func withFormer(digests []string, values ...string) []string {
	for _, value := range values {
		if digest := stackspec.DigestOfValue(value); value != "" && !slices.Contains(digests, digest) {
			digests = append(slices.Clone(digests[max(0, len(digests)-maxFormerValues+1):]), digest)
		}
	}
	return digests
}

// WithOverride returns inputs in which a variable is set, or unset if value is nil.
func WithOverride(in stackspec.Inputs, name string, value *string) stackspec.Inputs {
	next := stackspec.Variable{Name: name, Origin: stackspec.FromUnset, UpdatedAt: time.Now().UTC().Truncate(time.Second)}
	if value != nil {
		next.Value = *value
		next.Origin = stackspec.FromSet
	}
	var others []stackspec.Variable
	returnsToFile := false
	for _, v := range in.Variables {
		if v.Name == name {
			returnsToFile = returnsToFile || value == nil && v.InFile != ""
			next.Former = withFormer(slices.Concat(next.Former, v.Former), v.Value)
		} else {
			others = append(others, v)
		}
	}
	in.Variables = others
	if !returnsToFile {
		in.Variables = append(others, next)
	}
	return in
}

// withoutOverrides keeps the history of the variables, so that a later override recognizes their values.
// A new value from the shell does not reach an env_file, so it becomes the override there.
func (m *memory) withoutOverrides(names []string) *stackspec.Inputs {
	in := m.stored
	in.Variables = slices.Clone(in.Variables)
	for i, v := range in.Variables {
		if slices.Contains(names, v.Name) {
			in.Variables[i].Origin = superseded
		}
	}
	for _, name := range names {
		value, isInShell := m.variables.shell[name]
		override, _ := m.override(name)
		isStaleInEnvFile := slices.ContainsFunc(m.variables.ofServices, func(v stackspec.Variable) bool {
			return v.Name == name && slices.Contains(override.Former, stackspec.DigestOfValue(v.Value))
		})
		if isInShell && isStaleInEnvFile && isNewFor(override, value) {
			in = WithOverride(in, name, &value)
		}
	}
	return &in
}

// isNewFor reports whether the stack has not had a value for a variable.
func isNewFor(v stackspec.Variable, value string) bool {
	return value != "" && !v.HasHad(value)
}

// superseded is the origin of an override that no longer applies. It is never stored.
const superseded stackspec.Origin = "superseded"
