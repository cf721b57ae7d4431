// Package shellword converts between arguments and command lines with the quoting rules of a
// POSIX shell. It expands nothing.
package shellword

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var safe = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote returns word in a form that a shell reads as one literal argument.
func Quote(word string) string {
	if safe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Join returns a command line that is safe to paste into a shell.
func Join(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}

// Split returns the arguments in a command line. Only spaces, quotes and backslashes are special.
func Split(line string) ([]string, error) {
	words, err := split(line, true)
	if err != nil {
		return nil, errors.New("the command has an unclosed quote or ends with a backslash")
	}
	return words, nil
}

// SplitFlag is Split for Docker's flags, in which a backslash in double quotes escapes any character.
func SplitFlag(line string) ([]string, error) { return split(line, false) }

func split(line string, posix bool) ([]string, error) {
	var (
		words           []string
		word            strings.Builder
		quote           rune // the open one
		inWord, escaped bool
	)
	for _, c := range line + " " {
		switch {
		case escaped:
			if posix && quote == '"' && !strings.ContainsRune("\"\\$`", c) {
				word.WriteByte('\\')
			}
			word.WriteRune(c)
			escaped = false
		case c == '\\' && quote != '\'':
			escaped, inWord = true, true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '\'' || c == '"'):
			quote, inWord = c, true
		case quote != 0 || !strings.ContainsRune(" \t\r\n", c):
			word.WriteRune(c)
			inWord = true
		case inWord:
			words, inWord = append(words, word.String()), false
			word.Reset()
		}
	}
	switch {
	case quote != 0:
		return nil, fmt.Errorf("missing closing %c", quote)
	case inWord:
		return nil, errors.New("trailing backslash")
	}
	return words, nil
}
