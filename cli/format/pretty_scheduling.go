package format

import (
	"fmt"
	"io"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/cli/load/extension"
)

// PrettySettings prints the settings whose declaration has a title.
func PrettySettings(w io.Writer, s api.Settings) {
	extension.Print(w, extension.Settings(&s, extension.Scope{}))
}

// PrettyTaints prints the taints of a node.
func PrettyTaints(w io.Writer, taints []schedspec.Taint) {
	if len(taints) > 0 {
		fmt.Fprintln(w, "Taints:")
	}
	for _, taint := range taints {
		fmt.Fprintf(w, "  %v\n", taint)
	}
}
