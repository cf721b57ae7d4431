package specdiff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/sensitive"
)

// Change is a difference in one object of a release. Its values are masked.
type Change struct {
	Action string
	Kind   string
	Name   string  `json:",omitempty"`
	Fields []Field `json:",omitempty"`
	// Nodes and Pending are those of [stackspec.Action].
	Nodes   []string `json:",omitempty"`
	Pending string   `json:",omitempty"`
}

// Field is a value that was removed, added or replaced.
type Field struct {
	Path     string
	Old, New *string `json:",omitempty"`
}

// The actions of a comparison. A plan has those of stackspec.
const (
	actionAdded   = "added"
	actionRemoved = "removed"
	actionChanged = "changed"
	actionRotated = "rotated"
)

// Drift returns the changes made by hand, given the plan that would undo them.
func (m Masker) Drift(undo stackspec.Plan) []Change {
	changes := []Change{}
	for _, a := range undo.Actions {
		c := Change{Action: actionChanged, Kind: a.Kind, Name: a.Name, Fields: m.serviceFields(a.New, a.Old)}
		switch {
		case a.Action == stackspec.Keep:
			continue
		case a.Action == stackspec.Create:
			c.Action = actionRemoved
		case a.Action == stackspec.Remove:
			c.Action = actionAdded
		case a.Action == stackspec.Recreate && a.Kind == "secret":
			c.Action = actionRotated
		}
		changes = append(changes, c)
	}
	return changes
}

// Planned returns what a plan changes, followed by the differences in the chart and the values.
func (m Masker) Planned(p stackspec.Plan, from, to appspec.Content) []Change {
	changes, compared := []Change{}, m.Compare(from, to)
	for _, a := range p.Actions {
		if a.Action == stackspec.Keep {
			continue
		}
		c := Change{Action: a.Action, Kind: a.Kind, Name: a.Name, Fields: m.serviceFields(a.Old, a.New), Nodes: a.Nodes, Pending: m.Text(a.Pending)}
		if i := slices.IndexFunc(compared, func(o Change) bool { return o.Kind == a.Kind && o.Name == a.Name }); i >= 0 {
			c.Fields = append(c.Fields, unplannedFields(compared[i])...)
		}
		if a.Old == nil && a.New != nil && a.New.TaskTemplate.ContainerSpec != nil {
			c.Fields = []Field{{Path: "Image", New: new(m.Text(Image(a.New.TaskTemplate.ContainerSpec.Image)))}}
		}
		changes = append(changes, c)
	}
	if from.Chart == (appspec.Chart{}) {
		return changes // an install has nothing to compare with
	}
	return append(changes, m.CompareValues(from, to)...)
}

// unplannedFields returns the fields that a plan lacks. It skips those that may differ only
// because managers add defaults to the content that they store.
func unplannedFields(c Change) []Field {
	return slices.DeleteFunc(c.Fields, func(f Field) bool {
		switch c.Kind {
		case "service":
			return true
		case "hook":
			return f.Path != "Events" && f.Path != "Weight"
		default:
			return f.Path != "Data" && (f.New == nil || *f.New == "")
		}
	})
}

// Compare returns the differences between two revisions.
func (m Masker) Compare(from, to appspec.Content) []Change {
	secret := func(s swarm.SecretSpec) (string, any) { return s.Name, s }
	claim := func(c volumespec.Claim) (string, any) { return c.Name, c }
	hook := func(h appspec.Hook) (string, any) {
		return h.Service.Name, struct {
			policyText
			Events []appspec.Event
			Weight int
		}{withPolicyText(PlainService(h.Service)), h.Events, h.Weight}
	}
	a, b := m.Specs(from.Spec, to.Spec)
	secrets := pair("secret", a.Secrets, b.Secrets, secret, secret)
	oldHooks, newHooks := m.hooks(from.Hooks, to.Hooks)
	a.Secrets, b.Secrets = nil, nil // Parts compares secrets by ID, which a content lacks
	return append(m.changes(slices.Concat(
		Parts(a, b),
		secrets,
		pair("claim", a.Claims, b.Claims, claim, claim),
		pair("hook", oldHooks, newHooks, hook, hook),
	), nil), m.CompareValues(from, to)...)
}

// CompareStacks returns the differences between two stored revisions of a stack.
func (m Masker) CompareStacks(from, to stackspec.Spec) []Change {
	return m.changes(Parts(m.Specs(from, to)), nil)
}

// CompareValues compares what a plan does not cover: the chart and the values.
func (m Masker) CompareValues(from, to appspec.Content) []Change {
	from.Chart.Digest, to.Chart.Digest = "", "" // only its effects matter
	chart := m.changes([]Part{{"chart", from.Chart, to.Chart}}, nil)
	values := m.changes([]Part{{"values", parseValues(from.Computed), parseValues(to.Computed)}}, m.sensitiveChartValues(from, to))
	return append(chart, values...)
}

// DescribeStack returns the objects of a stored revision, each with all its fields.
func (m Masker) DescribeStack(spec stackspec.Spec) (objects []Change) {
	spec, _ = m.Specs(spec, stackspec.Spec{})
	claim := func(c volumespec.Claim) (string, any) { return c.Name, c }
	for _, p := range append(Parts(stackspec.Spec{}, spec), pair("claim", nil, spec.Claims, claim, claim)...) {
		kind, name, _ := strings.Cut(p.Name, " ")
		objects = append(objects, Change{Action: actionAdded, Kind: kind, Name: name, Fields: m.fields(Lines(struct{}{}, p.To), nil)})
	}
	return objects
}

func (m Masker) changes(parts []Part, isSensitive func(Line) bool) []Change {
	changes := []Change{}
	for _, p := range parts {
		c := Change{Action: actionChanged}
		c.Kind, c.Name, _ = strings.Cut(p.Name, " ")
		switch {
		case p.From == nil:
			c.Action = actionAdded
		case p.To == nil:
			c.Action = actionRemoved
		case maps.EqualFunc(valuesByPath(p.From), valuesByPath(p.To), slices.Equal):
			continue
		case isSecretSpec(p.From):
			c.Fields = m.secretFields(p)
		default:
			c.Fields = m.fields(Lines(p.From, p.To), isSensitive)
		}
		changes = append(changes, c)
	}
	return changes
}

// valuesByPath flattens an object. Unlike Lines it keeps the order of lists, and like Lines
// it does not tell empty from absent.
func valuesByPath(object any) map[string][]string {
	var tree any
	if data, err := json.Marshal(object); err != nil || json.Unmarshal(data, &tree) != nil {
		return nil
	}
	values := map[string][]string{}
	flatten("", tree, func(l Line) { values[l.Path] = append(values[l.Path], l.Value) })
	return values
}

// isSecretSpec tells a secret with its data from the version that Parts compares.
func isSecretSpec(object any) bool {
	_, ok := object.(swarm.SecretSpec)
	return ok
}

// secretFields reports that the data differs without including it.
func (m Masker) secretFields(p Part) []Field {
	from, _ := p.From.(swarm.SecretSpec)
	to, _ := p.To.(swarm.SecretSpec)
	var fields []Field
	if !bytes.Equal(from.Data, to.Data) {
		fields = []Field{{Path: "Data", Old: new(hidden), New: new(hidden)}}
	}
	from.Data, to.Data = nil, nil
	return append(fields, m.fields(Lines(from, to), nil)...)
}

func (m Masker) serviceFields(from, to *stackspec.Service) []Field {
	if from == nil || to == nil {
		return nil
	}
	if !m.ShowsValues {
		from, to = sensitive.HideChange(from, to)
	}
	return m.fields(ServiceLines(*from, *to), nil)
}

// fields masks the lines of a diff, and joins an old value with the one that replaces it.
// isSensitive, which may be nil, selects further values to hide.
func (m Masker) fields(lines []Line, isSensitive func(Line) bool) []Field {
	var fields []Field
	removed := map[string]int{} // index in fields
	for _, l := range lines {
		value := m.value(l)
		if isSensitive != nil && isSensitive(l) {
			value = hidden
		}
		key := l.Path
		if strings.HasSuffix(l.Path, ".Env") {
			name, _, _ := strings.Cut(l.Value, "=")
			key += "." + name
		}
		i, replaces := removed[key]
		switch {
		case l.Sign == '-':
			removed[key] = len(fields)
			fields = append(fields, Field{Path: l.Path, Old: &value})
		case replaces && (key != l.Path || countPath(lines, l.Path) == 2):
			fields[i].New = &value
			delete(removed, key)
		default:
			fields = append(fields, Field{Path: l.Path, New: &value})
		}
	}
	for i := range fields {
		fields[i].Path = m.Text(fields[i].Path)
	}
	return fields
}

// countPath returns how many of the sorted lines have this path.
func countPath(lines []Line, path string) int {
	byPath := func(l Line, path string) int { return cmp.Compare(l.Path, path) }
	first, _ := slices.BinarySearchFunc(lines, path, byPath)
	end, _ := slices.BinarySearchFunc(lines, path+"\x00", byPath)
	return end - first
}

func (f Field) String() string {
	switch {
	case f.Old == nil:
		return fmt.Sprintf("+ %s: %s", f.Path, *f.New)
	case f.New == nil:
		return fmt.Sprintf("- %s: %s", f.Path, *f.Old)
	default:
		return fmt.Sprintf("~ %s: %s -> %s", f.Path, cmp.Or(*f.Old, `""`), cmp.Or(*f.New, `""`))
	}
}
