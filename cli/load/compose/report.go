package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/cli/load/problem"
)

// finding is what is to be said of one place in the files.
type finding struct {
	place place
	path  path
	text  string
}

func (f finding) String() string {
	var b strings.Builder
	if f.place.file != "" {
		b.WriteString(f.place.file + ":")
	}
	if f.place.line > 0 {
		fmt.Fprintf(&b, "%d:", f.place.line)
	}
	if b.Len() > 0 {
		b.WriteString(" ")
	}
	if f.path != "" {
		b.WriteString(f.path.String() + ": ")
	}
	return b.String() + f.text
}

// report gathers what is wrong, and what is only to be told.
type report struct {
	problems, notes, unset []finding
	gaps                   problem.Gaps
	// incomplete has the variables in the env files of services.
	incomplete []incompleteVariable
}

// incompleteVariable is in an env file, and its value uses a variable that is not set and has no default.
type incompleteVariable struct{ file, name string }

func (r *report) err() error {
	for i, f := range r.problems { // an unset variable is often why
		for _, n := range r.unset {
			if n.path == f.path {
				r.problems[i].text += "; " + n.text
			}
		}
	}
	return problem.Join(texts(r.problems))
}

func (r *report) warnings() []string { return texts(slices.Concat(r.unset, r.notes)) }

func texts(all []finding) (out []string) {
	slices.SortStableFunc(all, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.place.order, b.place.order), cmp.Compare(a.place.line, b.place.line), cmp.Compare(a.path, b.path), cmp.Compare(a.text, b.text))
	})
	for _, f := range all {
		if s := f.String(); !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}
