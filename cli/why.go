package cli

import (
	"context"
	"net/url"
	"time"

	"shoal/cli/format"
)

func (s *shell) whyCommand() *command {
	var (
		form string
		f    = &flags{}
	)
	f.add((*templateValue)(&form), "string", "format", "Print with TEMPLATE (Go template) or \"json\"")
	return &command{
		name: "why", operands: "[OPTIONS] TASK|SERVICE|NODE", short: "Explain the state of a task, service or node and suggest fixes",
		long: "Specify a task by name, ID or slot (web.1). For a service, explains the task with the most serious problem.\n" +
			"For a pending task, shows why each node was rejected and up to three fixes, least disruptive first.\n" +
			"For a failed task, shows the exit reason, recent output, failed health checks and the next restart time.",
		flags: f, min: 1, max: 1, completes: "service",
		run: func(ctx context.Context, args []string) error {
			var w format.Why
			if err := s.getJSON(ctx, "/shoal/v1/why/"+url.PathEscape(args[0]), &w); err != nil {
				return err
			}
			if form == "" {
				format.WriteWhy(s.out, w, time.Now())
				return nil
			}
			return format.Write(s.out, format.Table{}, form, false, []format.Why{w})
		},
	}
}
