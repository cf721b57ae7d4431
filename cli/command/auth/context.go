package auth

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"shoal/cli/command"
	"shoal/cli/connect/contexts"
	"shoal/cli/format"
)

// ContextCommand returns `shoal context`.
func ContextCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "context", Short: "List and select the clusters from 'shoal cluster create' and 'shoal login'",
		Commands: []*command.Command{listContexts(s), use(s), removeContext(s)},
	}
}

// row describes a context without its token.
type row struct {
	Name     string
	Current  bool
	Managers addresses
}

type addresses []string

func (a addresses) String() string { return strings.Join(a, ",") }

func listContexts(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List the stored clusters", Flags: f,
		Run: func(context.Context, []string) error {
			store, err := contexts.Load(s.ConfigDir())
			if err != nil {
				return err
			}
			rows := []row{}
			for _, c := range store.All() {
				isCurrent := store.Find(c.Name) == store.Current()
				rows = append(rows, row{Name: c.Name, Current: isCurrent, Managers: c.Addresses()})
				if isCurrent {
					s.WarnIfOverridden(c.Name)
				}
				if store.IsDockerContext(c.Name) {
					fmt.Fprintf(s.Err, "WARNING: --context %s selects the Docker context of that name; log in again with another --name\n", c.Name)
				}
			}
			s.Report(rows)
			return format.Write(s.Out, format.Table{
				Default: "{{.Name}}\t{{.Current}}\t{{.Managers}}", Quiet: "{{.Name}}",
				Headers: map[string]string{"Name": "NAME", "Current": "CURRENT", "Managers": "MANAGERS"},
			}, l.Format, l.Quiet, rows)
		},
	}
}

func use(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "use", Operands: "NAME", Short: "Select the cluster that commands use", Min: 1, Max: 1, Completes: "context",
		Long: `The name "default" selects none, so that DOCKER_HOST and Docker's current context apply.`,
		Run: func(_ context.Context, args []string) error {
			name := args[0]
			if err := contexts.Update(s.ConfigDir(), func(store *contexts.Store) error { return store.Use(name) }); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, name)
			s.WarnIfOverridden(name)
			return nil
		},
	}
}

func removeContext(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "NAME [NAME...]", Short: "Remove the stored addresses and tokens of clusters",
		Long: "The clusters keep running. 'shoal login' stores one again.", Min: 1, Max: -1, Completes: "context",
		Run: func(_ context.Context, names []string) error {
			errs := make([]error, len(names))
			for i, name := range names {
				errs[i] = contexts.Update(s.ConfigDir(), func(store *contexts.Store) error { return store.Remove(name) })
				if errs[i] == nil {
					fmt.Fprintln(s.Out, name)
				}
			}
			return errors.Join(errs...)
		},
	}
}
