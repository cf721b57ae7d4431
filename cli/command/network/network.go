// Package network implements `shoal network`.
package network

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/network"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal network`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "network", Short: "Manage networks",
		Commands: []*command.Command{
			networkConnect(s), networkCreate(s), networkDisconnect(s), networkInspect(s), networkList(s), networkPrune(s), networkRemove(s),
		},
	}
}

func networkList(s *command.Shell) *command.Command {
	l, f := command.NewList("IDs", "dangling", "driver", "id", "label", "name", "scope", "type")
	f.Toggle(&l.NoTrunc, "no-trunc", "Do not truncate output")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List cluster and local networks", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			networks, err := api.NetworkList(ctx, network.ListOptions{Filters: l.Filter.Value()})
			if err != nil {
				return err
			}
			s.Report(networks)
			return format.Write(s.Out, format.Networks(), l.Format, l.Quiet, format.NetworkRows(networks, !l.NoTrunc))
		}),
	}
}

func networkInspect(s *command.Shell) *command.Command {
	var (
		i       command.InspectFlags
		verbose bool
		f       = &command.Flags{}
	)
	f.Add((*command.TemplateValue)(&i.Format), "string", "format,f", "Print with TEMPLATE (Go template) or \"json\"")
	f.Toggle(&verbose, "verbose,v", "Include services and tasks")
	return &command.Command{
		Name: "inspect", Operands: "[OPTIONS] NETWORK [NETWORK...]", Short: "Display detailed information on one or more networks",
		Flags: f, Min: 1, Max: -1, Completes: "network",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			get := func(ref string) (any, []byte, error) {
				n, raw, err := api.NetworkInspectWithRaw(ctx, ref, network.InspectOptions{Verbose: verbose})
				if errdefs.IsNotFound(err) {
					err = fmt.Errorf("Error: no such network: %s", ref) //nolint:staticcheck // Docker's wording
				}
				return n, raw, err
			}
			return s.Inspect(&i, args, get, nil)
		}),
	}
}

func networkRemove(s *command.Shell) *command.Command {
	var (
		force bool
		f     = &command.Flags{}
	)
	f.Toggle(&force, "force,f", "Do not fail if a network does not exist")
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "[OPTIONS] NETWORK [NETWORK...]", Short: "Remove one or more networks",
		Flags: f, Min: 1, Max: -1, Completes: "network",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			var errs []error
			for _, arg := range args {
				err := api.NetworkRemove(ctx, arg)
				switch {
				case force && errdefs.IsNotFound(err):
				case err != nil:
					errs = append(errs, err)
				default:
					fmt.Fprintln(s.Out, arg)
				}
			}
			return errors.Join(errs...)
		}),
	}
}

func networkPrune(s *command.Shell) *command.Command {
	var (
		force  bool
		filter = opts.NewFilterOpt()
		f      = &command.Flags{}
	)
	f.Toggle(&force, "force,f", "Do not prompt for confirmation")
	f.Add(&command.FilterValue{FilterOpt: &filter, Keys: []string{"label", "label!", "until"}}, "filter", "filter", "Filter by label, label! or until (format: KEY=VALUE)")
	return &command.Command{
		Name: "prune", Operands: "[OPTIONS]", Short: "Remove unused cluster and local networks",
		Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if !force && !s.Confirm("WARNING! This will remove all networks not used by a service or container.\nAre you sure you want to continue?") {
				return errors.New("network prune has been cancelled")
			}
			report, err := api.NetworksPrune(ctx, filter.Value())
			if err != nil {
				return err
			}
			if len(report.NetworksDeleted) > 0 {
				fmt.Fprintf(s.Out, "Deleted Networks:\n%s\n\n", strings.Join(report.NetworksDeleted, "\n"))
			}
			return nil
		}),
	}
}

func networkConnect(s *command.Shell) *command.Command {
	var (
		ip      string
		aliases []string
		f       = &command.Flags{}
	)
	f.Add(opts.NewListOptsRef(&aliases, command.ValidateKey), "list", "alias", "Network-scoped alias for the container, repeatable")
	f.Func(ipv4{&ip}.Set, "ip", "ip", "IPv4 address of the container")
	return &command.Command{
		Name: "connect", Operands: "[OPTIONS] NETWORK CONTAINER", Short: "Connect a local container to a network",
		Flags: f, Min: 2, Max: 2, Completes: "network",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return api.NetworkConnect(ctx, args[0], args[1], &network.EndpointSettings{
				IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: ip}, Aliases: aliases,
			})
		}),
	}
}

func networkDisconnect(s *command.Shell) *command.Command {
	var (
		force bool
		f     = &command.Flags{}
	)
	f.Toggle(&force, "force,f", "Force the container to disconnect")
	return &command.Command{
		Name: "disconnect", Operands: "[OPTIONS] NETWORK CONTAINER", Short: "Disconnect a local container from a network",
		Flags: f, Min: 2, Max: 2, Completes: "network",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return api.NetworkDisconnect(ctx, args[0], args[1], force)
		}),
	}
}
