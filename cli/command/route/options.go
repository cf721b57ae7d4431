package route

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/cli/command"
	"shoal/cli/format"
)

func sharedOptions(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "options", Short: "Manage the options that routes of all stacks can share",
		Long:     "A route includes them with use=NAME. A stack defines its own in x-route-options, which take precedence.",
		Commands: []*command.Command{listShared(s), setShared(s), removeShared(s)},
	}
}

func listShared(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "name")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List the cluster's shared options", Flags: f,
		Examples: []string{"shoal route options ls"},
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			stored, err := api.RouteSettings(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			rows := []format.SharedOptionsRow{}
			for _, shared := range stored.Settings.Shared {
				if filter.FuzzyMatch("name", shared.Name) {
					rows = append(rows, format.SharedOptionsRow{Name: shared.Name, Options: shared.Options.String()})
				}
			}
			s.Report(rows)
			return format.Write(s.Out, format.SharedOptions(), l.Format, l.Quiet, rows)
		}),
	}
}

func setShared(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "set", Operands: "NAME KEY=VALUE[,KEY=VALUE...]", Min: 2, Max: 2, Short: "Create or replace shared options, for all routes that use them",
		Long: "The keys are those of 'shoal route --help', from tls on. Secrets, configs and services have their full names.",
		Examples: []string{
			"shoal route options set office allow=192.0.2.0/24,allow=2001:db8::/32",
			"shoal route options set sso forward_auth=login_authelia:9091/api/authz/forward-auth,forward_auth_header=Remote-User",
		},
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			shared, err := ingress.ParseShared(args[0], args[1])
			if err != nil {
				return err
			}
			return editShared(ctx, s, api, args[:1], func(list []ingress.SharedOptions) ([]ingress.SharedOptions, error) {
				return append(withoutShared(list, shared.Name), shared), nil
			})
		}),
	}
}

func removeShared(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "NAME [NAME...]", Min: 1, Max: -1, Short: "Remove shared options that no route uses",
		Examples: []string{"shoal route options rm office"},
		Run: s.Connected(func(ctx context.Context, api *client.Client, names []string) error {
			return editShared(ctx, s, api, names, func(list []ingress.SharedOptions) ([]ingress.SharedOptions, error) {
				for _, name := range names {
					if _, found := ingress.FindShared(list, name); !found {
						return nil, fmt.Errorf("there are no shared options %s: 'shoal route options ls' lists them", name)
					}
					list = withoutShared(list, name)
				}
				return list, nil
			})
		}),
	}
}

func withoutShared(list []ingress.SharedOptions, name string) []ingress.SharedOptions {
	return slices.DeleteFunc(list, func(s ingress.SharedOptions) bool { return strings.EqualFold(s.Name, name) })
}

func editShared(ctx context.Context, s *command.Shell, api *client.Client, names []string,
	edit func([]ingress.SharedOptions) ([]ingress.SharedOptions, error),
) error {
	stored, err := api.RouteSettings(ctx)
	if err != nil {
		return err
	}
	stored.Settings.Shared, err = edit(stored.Settings.Shared)
	if err != nil {
		return err
	}
	if err := api.UpdateRouteSettings(ctx, stored); err != nil {
		return err
	}
	fmt.Fprintln(s.Out, strings.Join(names, "\n"))
	return awaitProxies(ctx, s, api)
}
