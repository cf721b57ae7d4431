package system

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/project"
)

// WhyCommand returns `shoal why`.
func WhyCommand(s *command.Shell) *command.Command {
	var (
		form, to string
		f        = &command.Flags{}
	)
	f.Add((*command.TemplateValue)(&form), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	f.Text(&to, "to", "Explain a connection from a service or an address to SERVICE:PORT[/udp] or ADDRESS:PORT")
	return &command.Command{
		Name: "why", Operands: "[OPTIONS] TASK|SERVICE|STACK|NODE|URL", Short: "Explain the state of a task, service, stack, node or route and suggest fixes",
		Long: "Specify a task by name, ID or slot (web.1). For a service, explains the task with the most serious problem.\n" +
			"For a pending task, shows why each node was rejected and up to three fixes, least disruptive first.\n" +
			"For a failed task, shows the exit reason, recent output, failed health checks and the next restart time.",
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: project.Connected(s, func(ctx context.Context, apiClient *client.Client, args []string) error {
			explain := apiClient.Why
			if f.Changed("to") {
				explain = func(ctx context.Context, source string) (api.Why, error) {
					return apiClient.WhyConnection(ctx, source, to)
				}
			}
			w, err := explain(ctx, args[0])
			if errdefs.IsNotFound(err) && strings.Contains(args[0], "/") {
				return errors.New("no route has the host of this URL: see 'shoal route ls'")
			}
			if err != nil {
				return err
			}
			s.Report(w)
			if form == "" {
				format.WriteWhy(s.Out, w, time.Now())
				return nil
			}
			return format.Write(s.Out, format.Table{}, form, false, []api.Why{w})
		}),
	}
}
