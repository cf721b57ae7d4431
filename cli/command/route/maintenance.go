package route

import (
	"context"
	"fmt"
	"net/netip"

	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/api/netpolicy"
	"shoal/cli/command"
)

func maintenance(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "maintenance", Short: "Make the routes of a host respond with 503",
		Long:     "Deploys do not end it. The route option error_pages sets the page, and 'shoal route ls' marks the hosts.",
		Commands: []*command.Command{startMaintenance(s), endMaintenance(s)},
	}
}

func startMaintenance(s *command.Shell) *command.Command {
	var allow []netip.Prefix
	f := &command.Flags{}
	f.Func(func(text string) error {
		subnet, err := netpolicy.ParseSubnet(text)
		allow = append(allow, subnet)
		return err
	}, "list", "allow", "Address or subnet of clients that are still served; repeatable")
	return &command.Command{
		Name: "on", Operands: "[OPTIONS] HOST", Min: 1, Max: 1, Short: "Start the maintenance of a host, or change its allowed clients", Flags: f,
		Examples: []string{"shoal route maintenance on --allow 192.0.2.7 shop.example.com"},
		Run: onHost(s, func(ctx context.Context, api *client.Client, host string) error {
			return api.StartHostMaintenance(ctx, ingress.Maintenance{Host: host, Allow: allow})
		}),
	}
}

func endMaintenance(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "off", Operands: "HOST", Min: 1, Max: 1, Short: "End the maintenance of a host",
		Examples: []string{"shoal route maintenance off shop.example.com"},
		Run: onHost(s, func(ctx context.Context, api *client.Client, host string) error {
			return api.EndHostMaintenance(ctx, host)
		}),
	}
}

func onHost(s *command.Shell, change func(context.Context, *client.Client, string) error) func(context.Context, []string) error {
	return s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
		host, err := ingress.CanonicalHost(args[0])
		if err != nil {
			return err
		}
		if err := change(ctx, api, host); err != nil {
			return err
		}
		fmt.Fprintln(s.Out, host)
		return awaitProxies(ctx, s, api)
	})
}
