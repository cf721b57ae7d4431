// Package secret implements `shoal secret` and `shoal config`.
package secret

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Kind is "secret" or "config": the two have the same commands.
type Kind string

// The kinds of values.
const (
	Secret Kind = "secret"
	Config Kind = "config"
)

// operand is the name of one in --help.
func (k Kind) operand() string { return strings.ToUpper(string(k)) }

// Command returns `shoal secret` or `shoal config`.
func Command(s *command.Shell, k Kind) *command.Command {
	return &command.Command{
		Name: string(k), Short: "Manage " + string(k) + "s",
		Commands: []*command.Command{
			valueCreate(s, k), valueInspect(s, k), valueList(s, k), valueRemove(s, k), valueSet(s, k), valueVersions(s, k),
		},
	}
}

func valueList(s *command.Shell, k Kind) *command.Command {
	l, f := command.NewList("IDs", "id", "label", "name")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List " + string(k) + "s", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if k == Config {
				configs, err := api.ConfigList(ctx, swarm.ConfigListOptions{Filters: l.Filter.Value()})
				if err != nil {
					return err
				}
				s.Report(configs)
				return format.Write(s.Out, format.Configs(), l.Format, l.Quiet, format.ConfigRows(configs, time.Now()))
			}
			secrets, err := api.SecretList(ctx, swarm.SecretListOptions{Filters: l.Filter.Value()})
			if err != nil {
				return err
			}
			s.Report(secrets)
			return format.Write(s.Out, format.Secrets(), l.Format, l.Quiet, format.SecretRows(secrets, time.Now()))
		}),
	}
}

func valueInspect(s *command.Shell, k Kind) *command.Command {
	var (
		i    command.InspectFlags
		f    = &command.Flags{}
		what = "; its data is never shown"
	)
	if k == Config {
		what = ""
	}
	i.Add(f)
	return &command.Command{
		Name: "inspect", Operands: "[OPTIONS] " + k.operand() + " [" + k.operand() + "...]",
		Short: "Display detailed information on one or more " + string(k) + "s", Flags: f, Min: 1, Max: -1, Completes: string(k),
		Long: fmt.Sprintf("%s@N is version N of a %s%s.", k.operand(), k, what),
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if k == Config {
				get := func(ref string) (any, []byte, error) { return api.ConfigInspectWithRaw(ctx, ref) }
				return s.Inspect(&i, args, get, func(o any) { format.PrettyConfig(s.Out, o.(swarm.Config)) })
			}
			get := func(ref string) (any, []byte, error) { return api.SecretInspectWithRaw(ctx, ref) }
			return s.Inspect(&i, args, get, func(o any) { format.PrettySecret(s.Out, o.(swarm.Secret)) })
		}),
	}
}

func valueRemove(s *command.Shell, k Kind) *command.Command {
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: k.operand() + " [" + k.operand() + "...]",
		Short: "Remove one or more " + string(k) + "s", Min: 1, Max: -1, Completes: string(k),
		Long: fmt.Sprintf("Removes a %s and all its versions. %s@N removes only version N, which must not be the newest.", k, k.operand()),
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			remove := api.SecretRemove
			if k == Config {
				remove = api.ConfigRemove
			}
			var errs []error
			for _, arg := range args {
				if err := remove(ctx, arg); err != nil {
					errs = append(errs, err)
					continue
				}
				fmt.Fprintln(s.Out, arg)
			}
			return errors.Join(errs...)
		}),
	}
}

func valueVersions(s *command.Shell, k Kind) *command.Command {
	var (
		l command.ListFlags
		f = &command.Flags{}
	)
	f.Add((*command.TemplateValue)(&l.Format), "string", "format", "Print with \"table TEMPLATE\", TEMPLATE (Go template) or \"json\"")
	f.Toggle(&l.Quiet, "quiet,q", "Only display IDs")
	return &command.Command{
		Name: "versions", Operands: "[OPTIONS] " + k.operand(), Short: "List the versions of a " + string(k) + " and the services that use them",
		Long:  "Lists the newest first. Versions that no service revision references are deleted, except the newest two.",
		Flags: f, Min: 1, Max: 1, Completes: string(k),
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			list := api.SecretVersions
			if k == Config {
				list = api.ConfigVersions
			}
			versions, err := list(ctx, args[0])
			if err != nil {
				return err
			}
			s.Report(versions)
			return format.Write(s.Out, format.Versions(), l.Format, l.Quiet, format.VersionRows(versions, time.Now()))
		}),
	}
}
