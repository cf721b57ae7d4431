package container

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/project"
)

// TopCommand returns `shoal top`.
func TopCommand(s *command.Shell) *command.Command {
	var name string
	f := &command.Flags{}
	f.Text(&name, "container,c", "Show this init container or sidecar of the task")
	return &command.Command{
		Name: "top", Reports: true, Operands: "[OPTIONS] SERVICE|TASK|CONTAINER [PS OPTIONS]", Short: "Show the running processes of a task",
		Long:  targetHelp,
		Flags: f, StopAtOperand: true, Min: 1, Max: -1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, api *client.Client, args []string) error {
			ref, err := resolveTarget(ctx, api, args[0])
			if err != nil {
				return err
			}
			ref, err = containerOfTask(ctx, api, ref, name)
			if err != nil {
				return err
			}
			top, err := api.ContainerTop(ctx, ref, args[1:])
			if err != nil {
				return err
			}
			s.Report(top)
			w := tabwriter.NewWriter(s.Out, 20, 1, 3, ' ', 0)
			fmt.Fprintln(w, strings.Join(top.Titles, "\t"))
			for _, process := range top.Processes {
				fmt.Fprintln(w, strings.Join(process, "\t"))
			}
			return w.Flush()
		}),
	}
}
