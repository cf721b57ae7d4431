package integration

import (
	"os"
	"strings"
	"testing"
)

// follow has m do what docs/disaster-recovery.md says under a heading. Names that stand for
// others, such as NODE, are followed by what they stand for. It returns what the
// commands print.
func (m *machine) follow(heading, stdin string, names ...string) string {
	m.t.Helper()
	var out strings.Builder
	for _, command := range runbook(m.t, heading) {
		words := strings.Fields(strings.NewReplacer(names...).Replace(command))
		out.WriteString(m.typed(stdin, words[1:]...)) // after "shoal"
	}
	return out.String()
}

// runbook is the commands under a heading.
func runbook(t testing.TB, heading string) []string {
	t.Helper()
	text, err := os.ReadFile("../docs/disaster-recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	part, _, _ = strings.Cut(part, "\n## ")
	_, block, _ := strings.Cut(part, "```sh\n")
	block, _, ok := strings.Cut(block, "\n```")
	if !ok {
		t.Fatalf("docs/disaster-recovery.md has no commands under %q", heading)
	}
	return strings.Split(block, "\n")
}
