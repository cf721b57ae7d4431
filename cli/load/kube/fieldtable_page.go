package kube

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// types returns the structs that the translator reads in the given objects, by name.
func (t fieldTable) types(objects []any) map[string]reflect.Type {
	var queue []reflect.Type
	for _, o := range objects {
		queue = append(queue, structOf(reflect.TypeOf(o)))
	}
	found := map[string]reflect.Type{}
	for ; len(queue) > 0; queue = queue[1:] {
		owner := queue[0]
		if found[owner.Name()] != nil {
			continue
		}
		found[owner.Name()] = owner
		for name, f := range fieldRules(owner) {
			if below := structOf(f.Type); below != nil && t.rule(owner, name).translated() {
				queue = append(queue, below)
			}
		}
	}
	return found
}

// Translated returns the fields of the given objects that are at least partly honored, by TYPE.FIELD.
func (t fieldTable) Translated(objects []any) map[string]fieldStatus {
	found := map[string]fieldStatus{}
	for _, owner := range t.types(objects) {
		for name := range fieldRules(owner) {
			if r := t.rule(owner, name); r.translated() {
				found[owner.Name()+"."+name] = r.Status
			}
		}
	}
	return found
}

// Page returns a Markdown table of all fields that the given objects can have, and the
// rules that match none of them.
func (t fieldTable) Page(objects []any) (page string, unused []string) {
	rows, used := map[string][]string{}, map[string]bool{}
	for _, owner := range t.types(objects) {
		rows[owner.Name()] = t.rows(owner)
		for name := range fieldRules(owner) {
			used[owner.Name()+"."+name], used["*."+name] = true, true
		}
	}
	for key := range t {
		if !used[key] {
			unused = append(unused, key)
		}
	}
	var out strings.Builder
	out.WriteString("| Type | Fields | Status | Note |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&out, "| %s %s\n", name, strings.Join(rows[name], "\n| "))
	}
	return out.String(), unused
}

// rows returns the columns after the first, with one row for the fields that share a rule.
func (t fieldTable) rows(owner reflect.Type) (rows []string) {
	rules, names := []fieldRule{{Status: fieldHonored}}, map[fieldRule][]string{}
	for name := range fieldRules(owner) {
		r := t.rule(owner, name)
		if name = "`" + name + "`"; r.Except != "" {
			name += " (unless " + strings.ReplaceAll(r.Except, ",", " or ") + ")"
		}
		if r.Except = ""; !slices.Contains(rules, r) {
			rules = append(rules, r)
		}
		names[r] = append(names[r], name)
	}
	for _, r := range rules {
		if status := strings.Replace(string(r.Status), string(fieldIgnored), "no effect", 1); names[r] != nil {
			rows = append(rows, fmt.Sprintf("| %s | %s | %s |", strings.Join(names[r], ", "), status, r.Note))
		}
	}
	return rows
}
