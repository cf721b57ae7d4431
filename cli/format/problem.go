package format

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api"
)

// WriteProblems prints a paragraph for each problem.
func WriteProblems(w io.Writer, problems []api.Problem, now time.Time) {
	if len(problems) == 0 {
		fmt.Fprintln(w, "No problems.")
	}
	for i, p := range problems {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s: %s (%s)\n", strings.ToUpper(string(p.Severity)), p.Summary, p.Kind)
		fmt.Fprintf(w, "  Started: %s ago\n", strings.ToLower(units.HumanDuration(now.Sub(p.StartedAt))))
		if p.Cause != "" {
			fmt.Fprintf(w, "  Cause:   %s\n", p.Cause)
		}
		if p.Fix != "" {
			fmt.Fprintf(w, "  Fix:     %s\n", p.Fix)
		}
	}
}
