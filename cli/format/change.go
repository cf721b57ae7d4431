package format

import (
	"fmt"
	"io"
	"strings"

	"shoal/core/specdiff"
)

// WriteChanges prints changes under a title.
func WriteChanges(w io.Writer, title string, changes []specdiff.Change) {
	if len(changes) == 0 {
		fmt.Fprintf(w, "%s: none\n", title)
		return
	}
	fmt.Fprintf(w, "%s:\n", title)
	const indent = "  " + planIndent
	for _, c := range changes {
		fmt.Fprintf(w, "  %-9s %s", c.Action, strings.TrimSpace(c.Kind+" "+c.Name))
		if len(c.Nodes) > 0 {
			fmt.Fprintf(w, " on %s", countedNodes(c.Nodes))
		}
		fmt.Fprintln(w)
		if c.Pending != "" {
			fmt.Fprintf(w, "%spending: %s\n", indent, c.Pending)
		}
		for _, f := range c.Fields {
			if c.Kind == "service" || c.Kind == "hook" {
				f = f.InCompose()
			}
			fmt.Fprintf(w, "%s%s\n", indent, strings.ReplaceAll(strings.TrimRight(f.String(), "\n"), "\n", "\n"+indent+"    "))
		}
	}
}
