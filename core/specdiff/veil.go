package specdiff

import (
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/redact"
)

// hidden stands for what is not shown.
const hidden = appspec.Hidden

var (
	// assignedName matches the word that touches an equals sign, or else the statement before it, such as "SET PASSWORD FOR app ".
	assignedName = lazyregexp.New(`[\w.-]+$|[^\n;]*[^\w.-]$`)
	// assignedValue matches the rest of a line after "name = " or "name =>", and otherwise one word of a shell.
	assignedValue = lazyregexp.New(`^[ \t>](?:"[^"]*"|'[^']*'|.)*|^(?:"(?:\\.|[^"])*"|'[^']*'|\$\([^)]*\)|\\.|\S)*`)
	// indirectValue matches a value that a script reads from a variable or a file.
	indirectValue = lazyregexp.New(`^"?\$(?:\{?[A-Z_]+\}?|\(cat [^\s)]+\))"?;?$`)
	// pathSetting matches a setting such as DB_PASSWORD_FILE=/run/secrets/db.
	pathSetting = lazyregexp.New(`(?i)^[^=]*(?:file|path|dir)=/[\w./-]+$`)
	urlPassword = lazyregexp.New(`(://[^/?#:]*:)([^/?#]*)@`)
)

// Veil hides what looks like a secret in a value that is to be printed: what
// follows NAME= where the name says so, and the password in a URL.
func Veil(value string) string {
	shown, _ := veil(value)
	return shown
}

func veil(value string) (shown string, secrets []string) {
	name, rest, isAssignment := strings.Cut(value, "=")
	isScriptOrURL := strings.ContainsAny(name, " \t\n") || strings.Contains(name, "://")
	if isAssignment && !isScriptOrURL && assignsSecret(name, rest) {
		return name + "=" + hidden, []string{rest}
	}
	for _, match := range urlPassword.FindAllStringSubmatch(value, -1) {
		secrets = append(secrets, match[2])
	}
	shown, assigned := veilAssignments(urlPassword.ReplaceAllString(value, "${1}"+hidden+"@"))
	return shown, append(secrets, assigned...)
}

// veilAssignments hides single values in a script, a connection string or a list of options.
func veilAssignments(text string) (shown string, secrets []string) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, "=")
		if !found {
			return out.String() + text, secrets
		}
		out.WriteString(before + "=")
		text = after
		name := assignedName.FindString(before)
		if !redact.MayBeSecret(name) {
			continue
		}
		value := assignedValue.FindString(after)
		isLiteral := value != "" && !indirectValue.MatchString(value)
		if isLiteral && assignsSecret(name, value) {
			out.WriteString(hidden)
			secrets = append(secrets, strings.Trim(value, `"'; `))
			text = after[len(value):]
		}
	}
}

func assignsSecret(name, value string) bool {
	isRouteOption := slices.Contains([]string{"forward_auth", "forward_auth_header", "forward_auth_signin"}, name) // only names and paths
	return redact.MayBeSecret(name) && !isRouteOption && !pathSetting.MatchString(name+"="+value)
}

// isSecretFlag reports whether word is a flag whose value, the next argument, may be a secret.
func isSecretFlag(word string) bool {
	return strings.HasPrefix(word, "-") && !strings.Contains(word, "=") && redact.MayBeSecret(word)
}

// Passwords returns the parts of variables and arguments that a plan would hide.
func Passwords(values []string) (found []string) {
	for _, value := range values {
		_, secrets := veil(value)
		found = append(found, secrets...)
	}
	return found
}
