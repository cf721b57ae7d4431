package main

import (
	"fmt"
	"slices"
	"strings"
)

type testID struct {
	Package string
	Test    string `json:",omitempty"`
}

// skips has the reasons for which each test may be skipped.
type skips map[testID][]string

// parseSkips reads reasons, each followed by indented lines with a directory and a test.
func parseSkips(text string) (skips, error) {
	expected := skips{}
	reason := ""
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || strings.HasPrefix(words[0], "#"):
		case strings.HasPrefix(line, words[0]):
			reason = strings.TrimSpace(line)
		case reason == "" || len(words) != 2:
			return nil, fmt.Errorf("line %d: want a directory and a test, below their reason", i+1)
		default:
			id := testID{Package: "shoal/" + words[0], Test: words[1]}
			expected[id] = append(expected[id], reason)
		}
	}
	return expected, nil
}

func (s skips) allow(id testID, message string) bool {
	return slices.ContainsFunc(s[id], func(reason string) bool { return strings.Contains(message, reason) })
}
