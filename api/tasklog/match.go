package tasklog

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode/utf8"

	"shoal/internal/apierr"
)

// MaxPattern is the greatest length of Filter.Grep, in bytes.
const MaxPattern = 1 << 10

// Matcher returns a function that reports whether the text of a line matches Grep. It is safe for concurrent use.
func (f Filter) Matcher() (func(text []byte) bool, error) {
	if f.Grep == "" {
		return func([]byte) bool { return true }, nil
	}
	if len(f.Grep) > MaxPattern {
		return nil, apierr.Invalid("invalid grep: the pattern has %d bytes; use at most %d", len(f.Grep), MaxPattern)
	}
	pattern, err := regexp.Compile(f.Grep)
	if err != nil {
		return nil, apierr.Invalid(`invalid grep: %v; put \Q before text that is meant literally`, err)
	}
	tree, err := syntax.Parse(f.Grep, syntax.Perl)
	if err != nil {
		return nil, err
	}
	// Looking for text is ten times as fast as running the expression, and rules out most lines.
	required := requiredTexts(tree)
	return func(text []byte) bool {
		mayMatch := len(required) == 0 || slices.ContainsFunc(required, func(l literal) bool { return l.isIn(text) })
		return mayMatch && pattern.Match(bytes.TrimSuffix(text, []byte("\r"))) // a terminal's, which would defeat $
	}, nil
}

type literal struct {
	text        []byte
	ignoresCase bool // then text is ASCII
}

func (l literal) isIn(text []byte) bool {
	if !l.ignoresCase {
		return bytes.Contains(text, l.text)
	}
	const lowerCaseBit = 0x20
	for i := range len(text) - len(l.text) + 1 {
		if text[i]|lowerCaseBit == l.text[0]|lowerCaseBit && bytes.EqualFold(text[i:i+len(l.text)], l.text) {
			return true
		}
	}
	return false
}

// requiredTexts returns literals of which every match of an expression contains one, or nil.
func requiredTexts(e *syntax.Regexp) (required []literal) {
	switch e.Op {
	case syntax.OpLiteral:
		found := literal{text: []byte(string(e.Rune)), ignoresCase: e.Flags&syntax.FoldCase != 0}
		isASCII := len(found.text) == len(e.Rune)
		if isASCII || !found.ignoresCase && !slices.Contains(e.Rune, utf8.RuneError) { // that rune matches any invalid byte
			return []literal{found}
		}
	case syntax.OpCapture, syntax.OpPlus:
		return requiredTexts(e.Sub[0])
	case syntax.OpConcat:
		for _, part := range e.Sub {
			if texts := requiredTexts(part); shortest(texts) > shortest(required) {
				required = texts
			}
		}
	case syntax.OpAlternate:
		for _, alternative := range e.Sub {
			texts := requiredTexts(alternative)
			if len(texts) == 0 {
				return nil
			}
			required = append(required, texts...)
		}
	default:
	}
	return required
}

func shortest(texts []literal) (length int) {
	for i, l := range texts {
		if i == 0 || len(l.text) < length {
			length = len(l.text)
		}
	}
	return length
}
