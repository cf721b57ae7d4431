package tasktemplate

import (
	"slices"
	"strings"
)

// LiteralBraces is the template that expands to two opening braces.
const LiteralBraces = `{{"{{"}}`

// RefersTo reports whether text is a template that mentions one of the fields, such as ".Task.Slot".
func RefersTo(text string, fields ...string) bool {
	return strings.Contains(text, "{{") && slices.ContainsFunc(fields, func(f string) bool { return strings.Contains(text, f) })
}
