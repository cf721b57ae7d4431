// Package redact recognizes the names of credentials, and hides known values in text.
package redact

import (
	"cmp"
	"encoding/base64"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// minMasked is the length below which a value would match unrelated text.
const minMasked = 4

// Replacer returns a replacer that hides sensitive values, also when they are quoted,
// URL-encoded or base64-encoded, and each line of those that have several.
func Replacer(placeholder string, sensitive ...string) *strings.Replacer {
	return ReplacerExcept(placeholder, nil, sensitive)
}

// ReplacerExcept is like [Replacer], but does not hide a value where it is only a part of one of names.
func ReplacerExcept(placeholder string, names, sensitive []string) *strings.Replacer {
	shown := map[string]string{}
	for _, name := range names {
		shown[name] = name
	}
	for _, value := range sensitive {
		for _, form := range formsOf(value) {
			shown[form] = placeholder
		}
	}
	return longestFirst(shown)
}

// ReplacerOf is like [Replacer], with a placeholder for each value.
func ReplacerOf(placeholders map[string]string) *strings.Replacer {
	shown := map[string]string{}
	for _, value := range slices.Sorted(maps.Keys(placeholders)) {
		for _, form := range formsOf(value) {
			shown[form] = placeholders[value]
		}
	}
	return longestFirst(shown)
}

func formsOf(value string) []string {
	if len(value) < minMasked {
		return nil
	}
	quoted := strconv.Quote(value)
	forms := []string{
		value, quoted[1 : len(quoted)-1], strings.ReplaceAll(value, "'", "''"),
		url.QueryEscape(value), base64.StdEncoding.EncodeToString([]byte(value)),
	}
	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); len(line) >= minMasked {
			forms = append(forms, line)
		}
	}
	return forms
}

// longestFirst orders the arguments, because a replacer prefers earlier ones, and a value may begin with another.
func longestFirst(shown map[string]string) *strings.Replacer {
	var pairs []string
	for _, text := range slices.SortedFunc(maps.Keys(shown), func(a, b string) int { return cmp.Compare(len(b), len(a)) }) {
		pairs = append(pairs, text, shown[text])
	}
	return strings.NewReplacer(pairs...)
}

// IsIdentifier reports whether a secret called OBJECT.KEY holds only a port, or the name of a
// user, database or host. Charts put these next to the password.
func IsIdentifier(name string, data []byte) bool {
	_, key, _ := strings.Cut(name, ".")
	words := splitWords(key)
	if len(words) > 1 && words[len(words)-1] == "name" {
		words = words[:len(words)-1]
	}
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r)
	}
	return len(words) > 0 && !MayBeSecret(key) && !strings.ContainsFunc(string(data), special) &&
		slices.Contains(strings.Fields("user username database db dbname host hostname port"), words[len(words)-1])
}

// MayBeSecret is LooksSecret with more false positives. Use it to hide a value only where
// it follows its name, and LooksSecret to hide it everywhere.
func MayBeSecret(name string) bool {
	upper := strings.ToUpper(name)
	parts := []string{"PASS", "PWD", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "AUTH"}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(upper, part) }) || LooksSecret(name)
}

// LooksSecret reports whether a key suggests that its value is a credential.
func LooksSecret(key string) bool {
	return !LooksHarmless(key) && slices.ContainsFunc(splitWords(key), func(word string) bool {
		word = strings.TrimSuffix(word, "s")
		return slices.Contains([]string{"pas", "pwd", "pw", "key", "salt", "dsn"}, word) || slices.ContainsFunc(
			[]string{"password", "passwd", "passphrase", "requirepas", "secret", "token", "credential", "apikey", "accesskey", "secretkey", "privatekey"},
			func(suffix string) bool { return strings.HasSuffix(word, suffix) })
	})
}

// LooksHarmless reports whether a key describes a credential instead of holding one.
func LooksHarmless(key string) bool {
	words := splitWords(key)
	if len(words) == 0 {
		return false
	}
	last := words[len(words)-1]
	attributes := strings.Fields("name names file files path dir ref id type length size bits ttl timeout expiry lifetime " +
		"enabled mode method algorithm prefix header url endpoint user username host port source target image")
	switch phrase := strings.Join(words, " "); {
	case slices.Contains(attributes, last), strings.Contains(phrase, "existing secret"), strings.Contains(phrase, "pull secret"):
		return true
	case last == "key" && len(words) > 1:
		return slices.Contains(strings.Fields("public topology sort routing partition cache label"), words[len(words)-2])
	}
	return false
}

// splitWords splits camelCase, snake_case and similar keys into lowercase words.
func splitWords(key string) []string {
	var all []string
	start := 0
	flush := func(end int) {
		if start < end {
			all = append(all, strings.ToLower(key[start:end]))
		}
	}
	previous := ' '
	for i, r := range key {
		if !unicode.IsLetter(r) {
			flush(i)
			start = i + utf8.RuneLen(r)
		} else if unicode.IsUpper(r) && unicode.IsLower(previous) {
			flush(i)
			start = i
		}
		previous = r
	}
	flush(len(key))
	return all
}
