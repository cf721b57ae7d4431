package limit

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The page for operators shows the numbers that the code has.
func TestDocumentShowsTheTable(t *testing.T) {
	const path = "../../docs/reference/limits.md"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(text), "table.go -->\n")
	old, tail, ok := strings.Cut(rest, "<!-- end -->")
	if !ok {
		t.Fatalf("%s has no place for the table", path)
	}
	var table strings.Builder
	table.WriteString("\n| Resource | Limit | When exceeded | `reason` |\n|---|---|---|---|\n")
	for _, r := range Table() {
		reason := ""
		if r.Reason != "" {
			reason = "`" + string(r.Reason) + "`"
		}
		fmt.Fprintf(&table, "| %s | %s | %s | %s |\n", r.What, r.Most, r.Beyond, reason)
	}
	table.WriteString("\n")
	if old == table.String() {
		return
	}
	if os.Getenv("UPDATE_GOLDEN") == "" {
		t.Fatalf("%s shows other limits than the code has: run `make golden`\n%s", path, table.String())
	}
	if err := os.WriteFile(path, []byte(head+"table.go -->\n"+table.String()+"<!-- end -->"+tail), 0o644); err != nil {
		t.Fatal(err)
	}
}
