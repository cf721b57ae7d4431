package appspec

import (
	"cmp"
	"encoding/base64"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Hidden replaces a sensitive value.
const Hidden = "(hidden)"

// minMasked is the length below which a value would match unrelated text.
const minMasked = 4

// Mask returns a replacer that hides sensitive values, also when they are quoted,
// URL-encoded or base64-encoded, and each line of those that have several.
func Mask(sensitive ...string) *strings.Replacer {
	var forms []string
	for _, value := range sensitive {
		if len(value) < minMasked {
			continue
		}
		quoted := strconv.Quote(value)
		forms = append(forms, value, quoted[1:len(quoted)-1], strings.ReplaceAll(value, "'", "''"),
			url.QueryEscape(value), base64.StdEncoding.EncodeToString([]byte(value)))
		for line := range strings.Lines(value) {
			if line = strings.TrimSpace(line); len(line) >= minMasked {
				forms = append(forms, line)
			}
		}
	}
	// A replacer prefers earlier arguments, and a value may begin with another.
	slices.SortFunc(forms, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	var pairs []string
	for _, form := range slices.Compact(forms) {
		pairs = append(pairs, form, Hidden)
	}
	return strings.NewReplacer(pairs...)
}
