// Package route implements `shoal route`.
package route

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/figures"
	"shoal/cli/format"
)

// Command returns `shoal route`.
func Command(s *command.Shell) *command.Command {
	var help strings.Builder
	help.WriteString("Add a route with x-route, --route or the label shoal.route: HOST[/PATH]:PORT[,KEY=VALUE...]. The keys are:\n")
	for _, o := range new(ingress.Route).Options() {
		fmt.Fprintf(&help, "\n  %-20s %s", o.Name, strings.ReplaceAll(o.Help, "`", "'"))
	}
	return &command.Command{
		Name: "route", Short: "Manage HTTP routes and their certificates", Long: help.String(),
		Commands: []*command.Command{list(s), logs(s), settings(s), sharedOptions(s), maintenance(s), authority(s)},
	}
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("URLs", "host", "service")
	var since time.Time
	figures.AddSince(f, &since, "Show the requests since a timestamp or a duration such as 1d, and when routes were failing")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List routes with their tasks and certificates", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if !since.IsZero() {
				return listRequests(ctx, s, api, l, since)
			}
			status, err := api.ListRoutes(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			status.Routes = slices.DeleteFunc(status.Routes, func(r ingress.RouteStatus) bool {
				return !filter.FuzzyMatch("host", r.Host) || !filter.FuzzyMatch("service", r.Service)
			})
			s.Report(status)
			err = format.Write(s.Out, format.Routes(), l.Format, l.Quiet, format.RouteRows(status.Routes))
			s.Warn(status.Problems())
			return err
		}),
	}
}

func listRequests(ctx context.Context, s *command.Shell, api *client.Client, l *command.ListFlags, since time.Time) error {
	all, err := figures.Fetch(ctx, s, api, usage.Query{Since: since})
	if err != nil {
		return err
	}
	filter := l.Filter.Value()
	routes := slices.DeleteFunc(all.Routes, func(r usage.RouteFigures) bool {
		return !filter.FuzzyMatch("host", usage.RouteHost(r.Route)) || !filter.FuzzyMatch("service", r.Service)
	})
	s.Report(routes)
	return figures.WriteRoutes(s.Out, l.Format, l.Quiet, routes)
}

func authority(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "ca", Short: "Print the root certificate for routes with tls=internal",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			stored, err := api.RouteSettings(ctx)
			if err != nil {
				return err
			}
			if stored.RootCert == "" {
				return errors.New("the internal authority does not exist yet: add a route with tls=internal first")
			}
			_, err = fmt.Fprint(s.Out, stored.RootCert)
			return err
		}),
	}
}
