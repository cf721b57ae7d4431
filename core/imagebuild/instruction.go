package imagebuild

import (
	"regexp"
	"slices"
	"strings"
)

var (
	escapeDirective = regexp.MustCompile("(?i)\\A\uFEFF?(?:[ \\t]*#[ \\t]*\\w+[ \\t]*=.*\\n)*?[ \\t]*#[ \\t]*escape[ \\t]*=[ \\t]*`")
	// wordPattern keeps quoted spaces within a word.
	wordPattern = regexp.MustCompile(`(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|\S)+`)
	heredocWord = regexp.MustCompile(`^\d*<<(-?)([^<]*)$`)
)

// word is a part of an instruction, with its offset in the Dockerfile.
type word struct {
	text   string
	offset int
}

// instruction has the keyword first, and is never empty.
type instruction []word

func (i instruction) keyword() string { return strings.ToUpper(i[0].text) }

// split returns the flags after the keyword, and the words after those.
func (i instruction) split() (flags, arguments []word) {
	count := slices.IndexFunc(i[1:], func(w word) bool { return !strings.HasPrefix(w.text, "--") })
	if count < 0 {
		return i[1:], nil
	}
	return i[1 : 1+count], i[1+count:]
}

// instructionsOf returns the instructions of a Dockerfile, without comments and the content of heredocs.
func instructionsOf(dockerfile string) (all []instruction) {
	escape := `\`
	if escapeDirective.MatchString(dockerfile) {
		escape = "`"
	}
	var current instruction
	rest := strings.TrimPrefix(dockerfile, "\uFEFF")
	for rest != "" {
		offset := len(dockerfile) - len(rest)
		var line string
		line, rest, _ = strings.Cut(rest, "\n")
		if text := strings.TrimSpace(line); text == "" || strings.HasPrefix(text, "#") {
			continue
		}
		line, continues := strings.CutSuffix(strings.TrimRight(line, " \t\r"), escape)
		for _, at := range wordPattern.FindAllStringIndex(line, -1) {
			current = append(current, word{text: line[at[0]:at[1]], offset: offset + at[0]})
		}
		if continues || len(current) == 0 {
			continue
		}
		all = append(all, current)
		rest = current.skipHeredocs(rest)
		current = nil
	}
	return all
}

// skipHeredocs returns the text after the heredocs of an instruction.
func (i instruction) skipHeredocs(rest string) string {
	if !slices.Contains([]string{"RUN", "COPY", "ADD", "ONBUILD"}, i.keyword()) {
		return rest
	}
	for n, w := range i {
		match := heredocWord.FindStringSubmatch(w.text)
		if match == nil {
			continue
		}
		delimiter := match[2]
		if delimiter == "" && n+1 < len(i) {
			delimiter = i[n+1].text
		}
		rest = skipThrough(rest, strings.Trim(delimiter, `"'`), match[1] == "-")
	}
	return rest
}

// skipThrough returns the text after a line with only the delimiter, or all of it if there is no such line.
func skipThrough(text, delimiter string, allowsTabs bool) string {
	end := 0
	for line := range strings.Lines(text) {
		end += len(line)
		if allowsTabs {
			line = strings.TrimLeft(line, "\t")
		}
		if strings.TrimRight(line, "\r\n") == delimiter {
			return text[end:]
		}
	}
	return text
}
