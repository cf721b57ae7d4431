package sensitive

import (
	"net/url"
	"slices"
	"strings"

	"shoal/internal/text/redact"
)

// minInOutput is the length below which a value, such as a port, is more likely to be an ordinary word of the output.
const minInOutput = 6

// InOutput returns the values to hide in what the containers of a spec print. Of a command, these are only the values
// after an equals sign and the passwords of URLs, because an error must be able to name an option or a file.
func InOutput[T any](spec T) (values []string) {
	Apply(spec, func(field, value string) string {
		for _, password := range redact.URLPasswords(value) {
			decoded, _ := url.PathUnescape(password) // an empty value hides nothing
			values = append(values, password, decoded)
		}
		candidates := assignedValues(value)
		if hasAnyPrefix(field, "variable ", "header ", "option ") {
			candidates = append(candidates, value)
		}
		values = append(values, slices.DeleteFunc(candidates, func(c string) bool { return len(c) < minInOutput })...)
		return value
	})
	return values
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
