package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	docker "github.com/docker/docker/client"

	"shoal/cli/command"
	"shoal/cli/progress"
	"shoal/cli/workflow/migrate"
)

// MigrateCommand returns `shoal migrate`.
func MigrateCommand(s *command.Shell) *command.Command {
	return &command.Command{Name: "migrate", Short: "Move services from another orchestrator", Commands: []*command.Command{fromSwarm(s)}}
}

type options struct {
	engine                              string
	dryRun, yes, rollback, registryAuth bool
	timeout                             time.Duration
}

func fromSwarm(s *command.Shell) *command.Command {
	o, f := options{engine: command.DefaultEngine, timeout: 5 * time.Minute}, &command.Flags{}
	f.Text(&o.engine, "engine", "Socket of the Swarm manager's Docker Engine on this host").Def(command.DefaultEngine)
	f.Toggle(&o.dryRun, "dry-run", "Print the plan and the differences, and change nothing")
	f.Toggle(&o.yes, "yes,y", "Read secrets and move services without asking")
	f.Toggle(&o.rollback, "rollback", "Return migrated services to Swarm")
	f.Toggle(&o.registryAuth, "with-registry-auth", "Send your registry credentials to the nodes; Swarm's cannot be read")
	f.Add(&command.Span{P: &o.timeout, Least: time.Second}, "duration", "wait-timeout", "Time for a group of services to stop or start").Def("5m0s")
	return &command.Command{
		Name: "from-swarm", Operands: "[OPTIONS] [STACK|SERVICE...]", Short: "Move the services of a Docker Swarm on the same hosts",
		Long: "Run this on a host that is a manager of both clusters. It copies node labels, networks, configs and secrets, then stops\n" +
			"each group of connected services on Swarm and starts it on shoal, with its volumes. A group that fails returns to Swarm.\n" +
			"Run it again to resume. Arguments select the groups that contain them.",
		Flags: f, Max: -1,
		Run: func(ctx context.Context, args []string) error {
			err := run(ctx, s, o, args)
			if err != nil && ctx.Err() != nil {
				fmt.Fprintln(s.Err, "Interrupted; services may be stopped. Run the command again to resume, or with --rollback to return to Swarm.")
				return &command.ExitError{Code: command.CodeInterrupted}
			}
			return err
		},
	}
}

func run(ctx context.Context, s *command.Shell, o options, names []string) error {
	if !strings.HasPrefix(o.engine, "unix:///") {
		return command.BadFlag("engine", o.engine, "must be unix:///PATH; run the command on a Swarm manager")
	}
	if _, err := s.ResolveNode(); err != nil { // DOCKER_HOST may still name the Swarm
		return err
	}
	engine, err := docker.NewClientWithOpts(docker.WithHost(o.engine), docker.WithAPIVersionNegotiation())
	if err != nil {
		return err
	}
	defer func() { _ = engine.Close() }() // only idle connections are left
	api, err := s.Connect()
	if err != nil {
		return err
	}
	m := &migrate.Migration{Swarm: engine, Shoal: api, Out: s.Out, Timeout: o.timeout}
	m.Converge = func(ctx context.Context, service string) error {
		quiet := *s
		quiet.Err = io.Discard // the service does not continue in the background
		err := progress.Wait(ctx, &quiet, api, progress.WaitFlags{Quiet: true}, service)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return err
	}
	if o.registryAuth {
		m.RegistryAuth = s.RegistryAuth
	}
	if o.rollback {
		return rollback(ctx, s, o, m, names)
	}
	return forward(ctx, s, o, m, names)
}

func forward(ctx context.Context, s *command.Shell, o options, m *migrate.Migration, names []string) error {
	plan, err := m.Plan(ctx, names)
	if err != nil {
		return fmt.Errorf("cannot migrate, and nothing was changed:\n%w", err)
	}
	printPlan(s.Out, plan)
	question := "Apply this plan?"
	if len(plan.Groups) > 0 {
		question += " Each group is unavailable while it moves."
	}
	if len(plan.Secrets) > 0 {
		question += " Secret values are read through a temporary Swarm task on this host."
	}
	if proceed, err := agree(s, o, plan.Empty(), question); !proceed {
		return err
	}
	return m.Apply(ctx, plan)
}

func rollback(ctx context.Context, s *command.Shell, o options, m *migrate.Migration, names []string) error {
	groups, err := m.PlanRollback(ctx, names)
	if err != nil {
		return err
	}
	for _, g := range groups {
		fmt.Fprintf(s.Out, "Return to Swarm: %s\n", g)
	}
	if proceed, err := agree(s, o, len(groups) == 0, "Remove these services from shoal? Volumes are kept; later changes to their settings are lost."); !proceed {
		return err
	}
	return m.Rollback(ctx, names)
}

// agree reports whether to proceed.
func agree(s *command.Shell, o options, nothingToDo bool, question string) (bool, error) {
	switch {
	case nothingToDo:
		fmt.Fprintln(s.Out, "Nothing to do.")
		return false, nil
	case o.dryRun:
		return false, nil
	case o.yes || s.Confirm(question):
		return true, nil
	}
	return false, errors.New("nothing was changed: answer y, or pass --yes")
}

func printPlan(w io.Writer, p *migrate.Plan) {
	for _, n := range p.Nodes {
		fmt.Fprintf(w, "Copy the labels and availability of node %s\n", n.Description.Hostname)
	}
	for _, n := range p.Networks {
		fmt.Fprintf(w, "Create network %s\n", n.Name)
	}
	for _, c := range p.Configs {
		fmt.Fprintf(w, "Copy config %s\n", c.Name)
	}
	for _, s := range p.Secrets {
		fmt.Fprintf(w, "Copy secret %s\n", s.Spec.Name)
	}
	for _, g := range p.Groups {
		fmt.Fprintf(w, "Move together: %s\n", g)
	}
	if len(p.Differences) > 0 {
		fmt.Fprintf(w, "\nDifferences:\n  %s\n\n", strings.Join(p.Differences, "\n  "))
	}
}
