// Package keyvalue parses the lists of KEY=VALUE options in flags and labels.
package keyvalue

import (
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// Split cuts text at the separators outside brackets and quotes, and drops empty fields. If a
// quote or bracket is not closed, unclosed is the text from that field on, which is cut at every separator.
func Split(text, separators string) (fields []string, unclosed string) {
	add := func(field string) {
		if trimmed := strings.TrimSpace(field); trimmed != "" {
			fields = append(fields, trimmed)
		}
	}
	separates := func(c rune) bool { return strings.ContainsRune(separators, c) }
	var s scanner
	start := 0
	for i, c := range []byte(text + separators[:1]) {
		if s.outside(c) && separates(rune(c)) {
			add(text[start:i])
			start = i + 1
		}
	}
	unclosed = text[min(start, len(text)):]
	for field := range strings.FieldsFuncSeq(unclosed, separates) {
		add(field)
	}
	return fields, unclosed
}

var optionStart = regexp.MustCompile(`^\s*[\w-]+(=|$)`)

// Fields is Split at commas for a flag. It also reads the CSV form of --mount, in which a whole
// field is quoted. It returns at least one field.
func Fields(text string) ([]string, error) {
	fields, err := csv.NewReader(strings.NewReader(text)).Read()
	if err != nil || slices.ContainsFunc(fields[1:], func(field string) bool { return !optionStart.MatchString(field) }) {
		fields, _ = Split(text, ",")
	}
	if len(fields) == 0 {
		return nil, errors.New("empty value")
	}
	return fields, nil
}

// Key returns the canonical spelling of a key, with "_" for "-".
func Key(key string) string { return strings.ReplaceAll(strings.TrimSpace(key), "-", "_") }

// Cut returns the canonical key and the value of a field.
func Cut(field string) (key, value string) {
	key, value, _ = strings.Cut(field, "=")
	return Key(key), value
}

type scanner struct {
	depth   int
	quote   byte
	escaped bool
}

// outside consumes c, and reports whether it is outside brackets and quotes.
func (s *scanner) outside(c byte) bool {
	switch {
	case s.escaped:
		s.escaped = false
	case s.quote != 0:
		s.escaped = c == '\\' && s.quote == '"'
		if c == s.quote {
			s.quote = 0
		}
	case c == '"' || c == '\'':
		s.quote = c
	case c == '(' || c == '[' || c == '{':
		s.depth++
	case c == ')' || c == ']' || c == '}':
		s.depth = max(0, s.depth-1)
	default:
		return s.depth == 0
	}
	return false
}
