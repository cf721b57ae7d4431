package specdiff

import (
	"strings"

	"shoal/api/appspec"
	"shoal/internal/redact"
)

// hidden stands for what is not shown.
const hidden = appspec.Hidden

// Veil hides what looks like a secret in a value that is to be printed: what
// follows NAME= where the name says so, and the password in a URL.
func Veil(value string) string {
	if name, _, found := strings.Cut(value, "="); found && redact.MayBeSecret(name) {
		return name + "=" + hidden
	}
	before, after, found := strings.Cut(value, "://")
	if !found {
		return value
	}
	host, path := after, ""
	if at := strings.IndexAny(after, "/?#"); at >= 0 {
		host, path = after[:at], after[at:]
	}
	at := strings.LastIndexByte(host, '@')
	user, _, found := strings.Cut(host[:max(at, 0)], ":")
	if !found {
		return value
	}
	return before + "://" + user + ":" + hidden + host[at:] + path
}

// isSecretFlag reports whether word is a flag whose value, the next argument, may be a secret.
func isSecretFlag(word string) bool {
	return strings.HasPrefix(word, "-") && !strings.Contains(word, "=") && redact.MayBeSecret(word)
}

// Passwords returns the parts of variables and arguments that a plan would hide.
func Passwords(values []string) (found []string) {
	for _, value := range values {
		if before, after, ok := strings.Cut(Veil(value), hidden); ok {
			found = append(found, strings.TrimSuffix(strings.TrimPrefix(value, before), after))
		}
	}
	return found
}
