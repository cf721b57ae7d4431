package inprocess

import (
	"strings"

	"shoal/integration/harness"
)

// follow has m do what docs/disaster-recovery.md says under a heading. Names that stand for
// others, such as NODE, are followed by what they stand for. It returns what the
// commands print.
func (m *machine) follow(heading, stdin string, names ...string) string {
	m.t.Helper()
	var out strings.Builder
	for _, command := range harness.Runbook(m.t, heading) {
		words := strings.Fields(strings.NewReplacer(names...).Replace(command))
		out.WriteString(m.typed(stdin, words[1:]...)) // after "shoal"
	}
	return out.String()
}
