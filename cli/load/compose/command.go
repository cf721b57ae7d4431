package compose

import "strings"

// escapeCommand puts a backslash before each operator outside quotes, `...` and $(...).
func escapeCommand(command string) string {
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

// expectsShell reports whether a command has an unquoted operator between its words.
func expectsShell(command string) bool {
	escaped := escapeCommand(command) + " "
	for _, operator := range []string{`\&\& `, `\|\| `, ` \| `, `\; `, ` \> `, ` \>\> `, ` \< `} {
		if strings.Count(escaped, operator) > strings.Count(command+" ", operator) {
			return true
		}
	}
	return false
}
