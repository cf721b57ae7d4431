package cluster

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/internal/text/plain"
)

// AuditCommand returns `shoal audit`.
func AuditCommand(s *command.Shell) *command.Command {
	var (
		last int64 = 100
		form string
		f    = &command.Flags{}
	)
	f.Add(&command.Integer{P: &last, Min: 1, Max: 10000}, "int", "last,n", "Number of recent entries to show").Def("100")
	f.Choice(&form, "format", "Output format", "table", "json").Def("table")
	return &command.Command{
		Name: "audit", Operands: "[OPTIONS]", Short: "Show the audit log",
		Long: "Managers keep the last 10,000 changes made by users, and their uses of exec, attach, cp and port-forward.\n" +
			"Automatic changes are not recorded. JSON also has the API call and the changed objects. See also: shoal history.",
		Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			found, err := api.Audit(ctx, int(last))
			if err != nil {
				return err
			}
			s.Report(found)
			if form == "json" {
				return s.PrintJSON(found)
			}
			w := tabwriter.NewWriter(s.Out, 0, 0, 3, ' ', 0)
			fmt.Fprintln(w, "TIME\tWHO\tWHAT")
			for _, a := range found {
				fmt.Fprintf(w, "%s\t%s\t%s\n", a.At.Local().Format(time.DateTime), plain.Line(a.Who, 0), plain.Line(a.Action, 0))
			}
			return w.Flush()
		}),
	}
}
