package fieldtable

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Page returns a Markdown table of all fields that the given objects can have, and the
// rules that match none of them.
func (t Table) Page(objects []any) (page string, unused []string) {
	var queue []reflect.Type
	for _, o := range objects {
		queue = append(queue, structOf(reflect.TypeOf(o)))
	}
	rows, used := map[string][]string{}, map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		owner := queue[0]
		if rows[owner.Name()] != nil {
			continue
		}
		rows[owner.Name()] = t.rows(owner)
		for name, f := range Fields(owner) {
			used[owner.Name()+"."+name], used["*."+name] = true, true
			if below := structOf(f.Type); below != nil && t.rule(owner, name).Status == Honored {
				queue = append(queue, below)
			}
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
func (t Table) rows(owner reflect.Type) (rows []string) {
	rules, names := []Rule{{Status: Honored}}, map[Rule][]string{}
	for name := range Fields(owner) {
		r := t.rule(owner, name)
		if name = "`" + name + "`"; r.Except != "" {
			name += " (unless " + r.Except + ")"
		}
		if r.Except = ""; !slices.Contains(rules, r) {
			rules = append(rules, r)
		}
		names[r] = append(names[r], name)
	}
	for _, r := range rules {
		if status := strings.Replace(string(r.Status), string(Ignored), "no effect", 1); names[r] != nil {
			rows = append(rows, fmt.Sprintf("| %s | %s | %s |", strings.Join(names[r], ", "), status, r.Note))
		}
	}
	return rows
}
