package sensitive

import (
	"net/url"
	"strings"

	"shoal/internal/text/redact"
)

// minInOutput is the length below which a value, such as a port, is more likely to be an ordinary word of the output.
const minInOutput = 6

// InOutput returns the values to hide in what the containers of a spec print, with their placeholders. That of a variable
// has its name, so that an error about the value still leads to its cause. Of a command, only the values after an equals
// sign and the passwords of URLs are hidden, because an error must be able to name an option or a file.
func InOutput[T any](spec T) (placeholders map[string]string) {
	placeholders = map[string]string{}
	hide := func(value, placeholder string) {
		if len(value) >= minInOutput {
			placeholders[value] = placeholder
		}
	}
	Apply(spec, func(field, value string) string {
		for _, password := range redact.URLPasswords(value) {
			decoded, _ := url.PathUnescape(password) // an empty value hides nothing
			placeholders[password] = Hidden
			placeholders[decoded] = Hidden
		}
		for _, assigned := range assignedValues(value) {
			hide(assigned, Hidden)
		}
		if name, isVariable := strings.CutPrefix(field, "variable "); isVariable {
			hide(value, "(hidden $"+name+")")
		} else if hasAnyPrefix(field, "header ", "option ") {
			hide(value, Hidden)
		}
		return value
	})
	return placeholders
}

// assignedValues returns what follows the equals sign in each word of a command or a connection string.
func assignedValues(text string) (values []string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\n;&", r) }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if _, value, isAssignment := strings.Cut(word, "="); isAssignment {
			values = append(values, strings.Trim(value, `"'`))
		}
	}
	return values
}
