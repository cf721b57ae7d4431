package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/cli/command"
)

// placeholder stands for the parts of a message that are only known at run time.
const placeholder = "VALUE"

var (
	markdownCode      = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	shellCommandStart = regexp.MustCompile("(?m)(?:^ *(?:- )?|[`'(]|(?:[|;&]|\\w[#$]|=\\S+|sudo|Fix:|or:) +)shoal |^ *\"\\S+/shoal\" ")
	shellWords        = regexp.MustCompile("^(?:'[^'\n]*'|\"[^\"\n]*\"|[^`'\"#|>;&)\n])*")
	messageMention    = regexp.MustCompile("([`'\"]|\\b[Rr]un:? )?\\bshoal ")
	messageCommandEnd = regexp.MustCompile("[`'\";()|&#\n]|[.,:](?: |\n|$)| (?:and|or|with|shoal) ")
	formatVerb        = regexp.MustCompile(`%(?:\[\d+\])?[a-z]`)

	// notCommands follow "shoal" in the markers of stored formats, a title and a sentence.
	notCommands = []string{"node key", "log", "tunnel", "manual", "in the engine"}
)

func TestDocumentedCommandsAndFlagsExist(t *testing.T) {
	root := withHelp(newShell(Config{}).Root)
	checked := 0
	for _, path := range append(manualPages(t), "../docs/alerts.yaml") {
		for _, line := range documentedCommands(readWrittenPart(t, path)) {
			checked++
			if err := checkCommandLine(root, line); err != nil && !slices.Contains(notCommands, line) {
				t.Errorf("%s: shoal %s: %v", path, line, err)
			}
		}
	}
	if checked < 500 {
		t.Errorf("found only %d commands", checked)
	}
}

func TestCommandsAndFlagsInMessagesExist(t *testing.T) {
	root := withHelp(newShell(Config{}).Root)
	checked := 0
	for _, path := range messageFiles(t) {
		for _, line := range suggestedCommands(root, readMessages(t, path)) {
			checked++
			if err := checkCommandLine(root, line); err != nil && !slices.Contains(notCommands, line) {
				t.Errorf("%s: shoal %s: %v", path, line, err)
			}
		}
	}
	if checked < 300 {
		t.Errorf("found only %d commands", checked)
	}
}

func TestWrongCommandsInMessagesAreFound(t *testing.T) {
	root := withHelp(newShell(Config{}).Root)
	isWrong := func(line string) bool { return checkCommandLine(root, line) != nil }
	for message, want := range map[string]bool{
		"create it with 'shoal volume clone', then deploy": true,
		"run shoal repair":                    true,
		"shoal volume rm %s --forever":        true,
		"shoal node ls && shoal node destroy": true,
		"shoal volume rm %s --purge":          false,
		"run 'shoal %s ls'":                   false,
		"shoal does not support this":         false,
	} {
		if got := slices.ContainsFunc(suggestedCommands(root, message), isWrong); got != want {
			t.Errorf("%q has a wrong command: got %t, want %t", message, got, want)
		}
	}
}

// checkCommandLine returns an error if line names a command or flag that does not exist.
func checkCommandLine(root *command.Command, line string) error {
	args, err := command.SplitWords(line)
	if err != nil {
		return err
	}
	// The extra argument serves a flag that prose names without its value.
	_, err = command.Normalise(root, append(args, placeholder))
	if err != nil && strings.Contains(err.Error(), placeholder) {
		return nil // the name of the subcommand or flag is not part of the text
	}
	return err
}

// documentedCommands returns the arguments of each shoal command in the code of a page.
func documentedCommands(page string) []string {
	var lines []string
	for _, code := range markdownCode.FindAllString(page, -1) {
		code = strings.ReplaceAll(code, "\\\n", "")
		if !strings.HasPrefix(code, "```") {
			code = strings.ReplaceAll(code, "\n", " ")
		}
		for _, span := range shellCommandStart.FindAllStringIndex(code, -1) {
			lines = append(lines, shellWords.FindString(code[span[1]:]))
		}
	}
	return lines
}

// suggestedCommands returns the arguments of each shoal command in text. Sentences also use
// "shoal" as a noun, so an unknown word counts as a command only in quotes or after "run".
func suggestedCommands(root *command.Command, text string) []string {
	text = formatVerb.ReplaceAllString(text, placeholder)
	var lines []string
	for _, span := range messageMention.FindAllStringSubmatchIndex(text, -1) {
		line := messageCommandEnd.Split(text[span[1]:], 2)[0]
		name, _, _ := strings.Cut(line, " ")
		before := text[:span[0]]
		isIntroduced := span[2] >= 0
		isNoun := strings.HasSuffix(before, " a ") || strings.HasSuffix(before, " the ")
		isKnown := checkCommandLine(root, name) == nil
		if isIntroduced || isKnown && !isNoun {
			lines = append(lines, line)
		}
	}
	return lines
}

// messageFiles returns the product's Go files, and the tables and templates that it embeds.
func messageFiles(t *testing.T) []string {
	t.Helper()
	var paths []string
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", "bin", "integration", "testdata"}, entry.Name()) {
			return filepath.SkipDir
		}
		hasMessages := slices.Contains([]string{".go", ".txt", ".html"}, filepath.Ext(path))
		if hasMessages && !strings.HasSuffix(path, "_test.go") {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// readMessages returns the strings of a Go file on separate lines, or the text of another file.
func readMessages(t *testing.T, path string) string {
	t.Helper()
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Ext(path) != ".go" {
		text := regexp.MustCompile(`{{.*?}}`).ReplaceAllString(string(source), " "+placeholder)
		return strings.ReplaceAll(text, "<", "\n")
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var messages []string
	joined := map[ast.Node]bool{}
	for node := range ast.Preorder(file) {
		if joined[node] {
			continue
		}
		if text := joinLiterals(node, joined); text != placeholder {
			messages = append(messages, text)
		}
	}
	return strings.Join(messages, "\n")
}

// joinLiterals returns the text of a string or a concatenation, and records its parts in joined.
func joinLiterals(node ast.Node, joined map[ast.Node]bool) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if node.Op == token.ADD {
			joined[node.X] = true
			joined[node.Y] = true
			return joinLiterals(node.X, joined) + joinLiterals(node.Y, joined)
		}
	}
	return placeholder
}
