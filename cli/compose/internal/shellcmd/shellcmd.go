// Package shellcmd keeps shell operators in commands that are written as one string.
// compose-go drops everything from the first one, while Docker's stacks treat them as text.
package shellcmd

import "strings"

// Escape puts a backslash before each operator outside quotes, `...` and $(...).
func Escape(command string) string {
	var out strings.Builder
	var closer, previous rune // closer ends the current quotation
	escaped := false
	for _, r := range command {
		switch {
		case escaped:
			escaped = false
		case r == '\\' && closer != '\'':
			escaped = true
		case closer != 0:
			if r == closer {
				closer = 0
			}
		case strings.ContainsRune("'\"`", r):
			closer = r
		case r == '(' && previous == '$':
			closer = ')'
		case strings.ContainsRune(";&|<>()", r):
			out.WriteByte('\\')
		}
		out.WriteRune(r)
		previous = r
	}
	return out.String()
}

// ExpectsShell reports whether a command has an unquoted operator between its words.
func ExpectsShell(command string) bool {
	escaped := Escape(command) + " "
	for _, operator := range []string{`\&\& `, `\|\| `, ` \| `, `\; `, ` \> `, ` \>\> `, ` \< `} {
		if strings.Count(escaped, operator) > strings.Count(command+" ", operator) {
			return true
		}
	}
	return false
}
