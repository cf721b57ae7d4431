// Package author joins the name that a client states with the identity that was verified. The result is only for
// records: nothing may be authorized by it.
package author

import (
	"strings"
	"unicode"

	"shoal/internal/text/plain"
)

const (
	maxNameRunes = 32
	mark         = " (unverified)"
	separator    = mark + " as "
)

// Clean bounds a stated name. It replaces spaces and brackets too, so that a name cannot pass for an identity.
func Clean(name string) string {
	runes := []rune(name)
	runes = runes[:min(len(runes), maxNameRunes)]
	for i, r := range runes {
		isAllowed := unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(`.-@\`, r)
		if !isAllowed {
			runes[i] = '_'
		}
	}
	return string(runes)
}

// Join returns text such as "alice (unverified) as uid 0 (root) on node h1". stated may be empty.
func Join(stated, verified string) string {
	if stated == "" {
		return verified
	}
	return Clean(stated) + separator + verified
}

// Brief shortens the result of Join to a width. A stated name keeps its mark.
func Brief(author string, width int) string {
	if stated, _, isStated := strings.Cut(author, separator); isStated {
		return plain.Cut(stated, width-len(mark)) + mark
	}
	return plain.Cut(author, width)
}
