package guide

import (
	"regexp"
	"slices"
	"strings"
)

// step is a file to save or a command to run.
type step struct {
	file, content string

	prompt, command string
	output          []string
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")
	fileName  = regexp.MustCompile(`^(?:#|--) ([\w.-]+)\n`)
)

func parse(page string) []step {
	var steps []step
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		language, content := block[1], block[2]
		name := fileName.FindStringSubmatch(content)
		switch {
		case language == "console":
			steps = append(steps, parseConsole(content)...)
		case name != nil:
			steps = append(steps, step{file: name[1], content: content})
		}
	}
	return steps
}

var promptLine = regexp.MustCompile(`^(\w+[#$]) (.*)`)

func parseConsole(block string) []step {
	var steps []step
	for line := range strings.Lines(block) {
		match := promptLine.FindStringSubmatch(line)
		if match != nil {
			steps = append(steps, step{prompt: match[1], command: match[2]})
			continue
		}
		last := &steps[len(steps)-1]
		last.output = append(last.output, strings.TrimSpace(line))
	}
	return steps
}

// hasLines reports whether out contains each of the lines, with any amount of space between words.
func hasLines(out string, lines []string) bool {
	return !slices.ContainsFunc(lines, func(line string) bool {
		pattern := strings.Join(strings.Fields(regexp.QuoteMeta(line)), `[ \t]+`)
		return !regexp.MustCompile(strings.ReplaceAll(pattern, `\.\.\.`, ".*")).MatchString(out)
	})
}
