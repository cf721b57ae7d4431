package cli

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"
)

func (s *shell) auditCommand() *command {
	var (
		last int64 = 100
		form string
		f    = &flags{}
	)
	f.add(&integer{p: &last, min: 1, max: 10000}, "int", "last,n", "Number of recent entries to show").def("100")
	f.choice(&form, "format", "Output format", "table", "json").def("table")
	return &command{
		name: "audit", operands: "[OPTIONS]", short: "Show the audit log",
		long:  "Managers keep the last 10,000 changes made by users. Automatic changes are not recorded.",
		flags: f,
		run: func(ctx context.Context, _ []string) error {
			var found []struct {
				At   time.Time
				Who  string
				Call string
				What []string
			}
			if err := s.getJSON(ctx, fmt.Sprint("/shoal/v1/audit?last=", last), &found); err != nil {
				return err
			}
			if form == "json" {
				return s.printJSON(found)
			}
			w := tabwriter.NewWriter(s.out, 0, 0, 3, ' ', 0)
			fmt.Fprintln(w, "TIME\tWHO\tWHAT\tCALL")
			for _, a := range found {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", a.At.Local().Format(time.DateTime), a.Who, strings.Join(a.What, ", "), a.Call)
			}
			return w.Flush()
		},
	}
}
