package compose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/textfile"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/docker/cli/pkg/kvfile"
)

// This file parses files of variables. Its errors contain no values, which may be passwords.

// envLookup returns a variable that a file refers to.
type envLookup = func(name string) (string, bool)

// envFile is the text of a file, in UTF-8 and with LF line endings.
type envFile string

// decodeEnvFile accepts UTF-8, or UTF-16 with a byte order mark, and any line endings.
func decodeEnvFile(data []byte) (envFile, error) {
	text := string(textfile.ToUTF8(data))
	for i, line := range strings.Split(text, "\n") {
		if (!utf8.ValidString(line) || strings.ContainsRune(line, 0)) && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			return "", fmt.Errorf("line %d is not UTF-8: save the file as UTF-8", i+1)
		}
	}
	return envFile(strings.ToValidUTF8(text, "?")), nil // only comments are affected
}

// Parse adds the variables to vars by Compose's rules, which remove quotes and comments
// and expand variables.
func (f envFile) Parse(vars map[string]string, lookup envLookup) error {
	err := dotenv.ParseWithFormat(strings.NewReader(string(f)), "", vars, lookup, "")
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		return fmt.Errorf("variable %s is required: export it or define it earlier", missing.Variable)
	}
	if err != nil {
		return fmt.Errorf("line %d is not NAME=VALUE with balanced quotes: correct it, or read an env_file as written with format: raw", f.firstInvalidLine())
	}
	return nil
}

// firstInvalidLine returns where the first statement that cannot be parsed begins. The
// parser's own errors quote values, and can have the wrong line.
func (f envFile) firstInvalidLine() int {
	const maxStatementLines = 200
	lines, start := strings.SplitAfter(string(f), "\n"), 0
	for end := 1; end <= len(lines) && end-start <= maxStatementLines; end++ {
		statement := strings.NewReader(strings.Join(lines[start:end], ""))
		if dotenv.ParseWithFormat(statement, "", map[string]string{}, func(string) (string, bool) { return "x", true }, "") == nil {
			start = end
		}
	}
	return start + 1
}

// missingVariable stands for the value of a variable that is not set. It is a noncharacter.
const missingVariable = "\uFDD1"

var referenceWithoutDefault = lazyregexp.New(`(\$\{[a-zA-Z_]\w*)(\})|(\$[a-zA-Z_]\w*)`)

// Incomplete returns the variables whose values use one that is not set and has no default, or for which lookup returns
// Missing. It does not name those, because what looks like one may be a part of a password.
func (f envFile) Incomplete(lookup envLookup) (names []string) {
	if !strings.Contains(string(f), "$") {
		return nil
	}
	const mark = "__without_default" // the parser knows which of the matches are quoted or escaped
	marked := envFile(referenceWithoutDefault.ReplaceAllString(string(f), "${1}${3}"+mark+"${2}"))
	found := map[string]string{}
	_ = marked.Parse(found, func(reference string) (string, bool) { // the caller reports an error
		name, lacksDefault := strings.CutSuffix(reference, mark)
		value, isSet := lookup(name)
		if !isSet {
			value, isSet = found[name]
		}
		if strings.Contains(value, missingVariable) || (!isSet && lacksDefault) {
			return missingVariable, true
		}
		return value[:min(len(value), 1)], isSet // values that repeat each other must not grow
	})
	for name, value := range found {
		if strings.Contains(value, missingVariable) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ParseLiteral is Parse without the expansion of variables. The parser has no option for
// that, so a noncharacter stands in for the dollar sign.
func (f envFile) ParseLiteral(vars map[string]string) error {
	const dollar = "\uFDD0"
	found := map[string]string{}
	err := envFile(strings.ReplaceAll(string(f), "$", dollar)).Parse(found, func(name string) (string, bool) {
		value, ok := vars[name]
		return value, ok
	})
	for name, value := range found {
		vars[name] = strings.ReplaceAll(value, dollar, "$")
	}
	return err
}

// ParseRaw adds the variables as "docker stack deploy" does: a value is the rest of its line.
func (f envFile) ParseRaw(vars map[string]string, lookup envLookup) error {
	for i, line := range strings.Split(string(f), "\n") {
		parsed, err := kvfile.ParseFromReader(strings.NewReader(line), lookup)
		if err != nil {
			return fmt.Errorf("line %d is not NAME=VALUE, or is longer than 64 KiB: correct it", i+1)
		}
		for _, variable := range parsed {
			name, value, _ := strings.Cut(variable, "=")
			vars[name] = value
		}
	}
	return nil
}

// Differences returns the lines whose variable has another value in parsed than ParseRaw gives it.
func (f envFile) Differences(parsed map[string]string) []int {
	differing := map[string]int{}
	for i, line := range strings.Split(string(f), "\n") {
		name, raw, ok := strings.Cut(strings.TrimLeft(line, " \t"), "=")
		if value, known := parsed[name]; ok && known && value != raw {
			differing[name] = i + 1
		} else if ok {
			delete(differing, name) // the last assignment counts
		}
	}
	return slices.Sorted(maps.Values(differing))
}
