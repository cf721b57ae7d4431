package specdiff

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/core/sensitive"
	"shoal/internal/apierr"
	"shoal/internal/text/redact"
	"shoal/internal/text/shellword"
)

// Masker hides the sensitive fields of specs, and the sensitive values of a release wherever they are. Text must
// be masked before it is escaped or shortened, because a partial value no longer matches.
type Masker struct {
	// ShowsValues leaves the sensitive fields readable, except for the values of a release.
	ShowsValues bool

	replacer *strings.Replacer
	short    []*regexp.Regexp // for values that the replacer skips
	names    *regexp.Regexp   // in which short values stay readable; may be nil
}

// NewMasker returns a masker for the sensitive values and secrets of all contents.
func NewMasker(contents ...appspec.Content) Masker {
	return NewReleaseMasker(appspec.Lookup{}, contents...)
}

// NewReleaseMasker is like [NewMasker], and also covers the stored revisions of a release.
func NewReleaseMasker(stored appspec.Lookup, contents ...appspec.Content) Masker {
	values, names := slices.Clone(stored.Sensitive), slices.Clone(stored.Names)
	for _, c := range contents {
		values, names = append(values, c.Sensitive...), append(names, c.Names()...)
		for _, secret := range c.Spec.Secrets {
			if !redact.IsIdentifier(secret.Name, secret.Data) {
				values = append(values, string(secret.Data))
			}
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
	m.replacer = redact.ReplacerExcept(appspec.Hidden, names, forms)
	if len(m.short) > 0 {
		m.names = anyOf(slices.DeleteFunc(names, func(name string) bool { return name == "" || slices.Contains(values, name) }))
	}
	return m
}

// anyOf returns a pattern for the longest of texts, or nil.
func anyOf(texts []string) *regexp.Regexp {
	var quoted []string
	for _, text := range texts {
		quoted = append(quoted, regexp.QuoteMeta(text))
	}
	pattern, err := regexp.Compile(strings.Join(quoted, "|"))
	if err != nil || len(texts) == 0 {
		return nil
	}
	pattern.Longest()
	return pattern
}

// Text hides the sensitive values in text. Short values are hidden where they form a whole word.
func (m Masker) Text(text string) string {
	if m.replacer != nil {
		text = m.replacer.Replace(text)
	}
	if m.names == nil {
		return m.hideShort(text)
	}
	var out strings.Builder
	end := 0
	for _, name := range m.names.FindAllStringIndex(text, -1) {
		out.WriteString(m.hideShort(text[end:name[0]]) + text[name[0]:name[1]])
		end = name[1]
	}
	return out.String() + m.hideShort(text[end:])
}

func (m Masker) hideShort(text string) string {
	for _, word := range m.short {
		for range 2 { // adjacent matches share a separator
			text = word.ReplaceAllString(text, "${1}"+appspec.Hidden+"${2}")
		}
	}
	return text
}

// CommandLine joins arguments with shell quoting. It masks each one first.
func (m Masker) CommandLine(words []string) string {
	shown := m.Arguments(words)
	for i := range shown {
		// The parentheses of the placeholder are no reason to quote.
		if rest := strings.NewReplacer(sensitive.Changed, "_", hidden, "_").Replace(shown[i]); shellword.Quote(rest) != rest {
			shown[i] = shellword.Quote(shown[i])
		}
	}
	return m.Text(strings.Join(shown, " ")) // a sensitive value may span arguments
}

// Arguments masks each word as CommandLine does.
func (m Masker) Arguments(words []string) []string {
	shown := make([]string, len(words))
	for i, word := range words {
		shown[i] = m.Text(word)
	}
	return shown
}

func (m Masker) value(l Line) string {
	if l.words != nil {
		return m.CommandLine(l.words)
	}
	return m.Text(l.Value)
}

// Error hides the sensitive values in an error's message and keeps its kind.
func (m Masker) Error(err error) error {
	if err == nil {
		return nil
	}
	return apierr.Reword(err, m.Text(err.Error()))
}
