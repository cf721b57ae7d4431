package specdiff

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/internal/apierr"
	"shoal/internal/shellword"
)

// Masker hides the sensitive values of a release. Text must be masked before it is
// escaped, shortened or veiled, because a partial value no longer matches.
type Masker struct {
	replacer *strings.Replacer
	short    []*regexp.Regexp // for values that the replacer skips
}

// NewMasker returns a masker for the sensitive values and secrets of all contents.
func NewMasker(contents ...appspec.Content) Masker {
	var values []string
	for _, c := range contents {
		values = append(values, c.Sensitive...)
		for _, secret := range c.Spec.Secrets {
			values = append(values, string(secret.Data))
		}
	}
	slices.Sort(values)
	var forms []string
	var m Masker
	for _, value := range slices.Compact(values) {
		trimmed := strings.TrimSpace(value)
		if trimmed != "" && appspec.Mask(trimmed).Replace(trimmed) == trimmed {
			m.short = append(m.short, regexp.MustCompile(`(^|[^\pL\pN])`+regexp.QuoteMeta(trimmed)+`($|[^\pL\pN])`))
			continue
		}
		encoded, _ := json.Marshal(value) // a string always encodes
		forms = append(forms, value, string(encoded[1:len(encoded)-1]), url.PathEscape(value))
	}
	m.replacer = appspec.Mask(forms...)
	return m
}

// Text hides the sensitive values in text. Short values are hidden where they form a whole word.
func (m Masker) Text(text string) string {
	if m.replacer != nil {
		text = m.replacer.Replace(text)
	}
	for _, word := range m.short {
		for range 2 { // adjacent matches share a separator
			text = word.ReplaceAllString(text, "${1}"+appspec.Hidden+"${2}")
		}
	}
	return text
}

// CommandLine joins arguments with shell quoting. It masks and veils each one first, and hides
// the argument after a flag such as --password.
func (m Masker) CommandLine(words []string) string {
	shown := make([]string, len(words))
	for i, word := range words {
		if i > 0 && isSecretFlag(words[i-1]) && !strings.HasPrefix(word, "--") {
			word = hidden
		}
		shown[i] = Veil(m.Text(word))
		// The parentheses of the placeholder are no reason to quote.
		if rest := strings.ReplaceAll(shown[i], hidden, "_"); shellword.Quote(rest) != rest {
			shown[i] = shellword.Quote(shown[i])
		}
	}
	return m.Text(strings.Join(shown, " ")) // a sensitive value may span arguments
}

func (m Masker) value(l Line) string {
	if l.words != nil {
		return m.CommandLine(l.words)
	}
	return Veil(m.Text(l.Value))
}

// Error hides the sensitive values in an error's message and keeps its kind.
func (m Masker) Error(err error) error {
	if err == nil {
		return nil
	}
	return apierr.Reword(err, m.Text(err.Error()))
}
