package cluster

import (
	"context"
	"fmt"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
)

// reportPreflight warns of what will not work on a host that has just become a
// node. The daemon runs the checks, because it may be on another machine.
func reportPreflight(ctx context.Context, s *command.Shell, apiClient *client.Client) {
	found, err := apiClient.Preflight(ctx)
	if err != nil {
		fmt.Fprintf(s.Err, "WARNING: the host was not checked; run 'shoal preflight' on it: %v\n", err)
		return
	}
	for _, f := range found {
		if f.Check == "nat" {
			fmt.Fprintln(s.Err, "NOTE:", f.Detail)
		}
		affectsTraffic := f.Check == "mtu" || f.Check == "forwarding" || f.Check == "encryption"
		if f.Level == api.Bad || f.Level == api.Warn && affectsTraffic {
			fmt.Fprintf(s.Err, "WARNING: preflight check %q: %s\n  To fix it: %s\n", f.Check, f.Detail, f.Remedy)
		}
	}
}

// PreflightCommand returns `shoal preflight`.
func PreflightCommand(s *command.Shell) *command.Command {
	form, advertise, engine := "", "", command.DefaultEngine
	f := &command.Flags{}
	f.Choice(&form, "format", "Output format", "table", "json").Def("table")
	f.Add(&address{p: &advertise, asGiven: true, port: "2377"}, "address", "advertise-addr", "Address to advertise to other nodes (format: IP|INTERFACE[:PORT])")
	f.Text(&engine, "engine", "Docker Engine that will run the containers (format: unix:///PATH)").Def(command.DefaultEngine)
	return &command.Command{
		Name: "preflight", Operands: "[OPTIONS]", Short: "Check this host before it joins a cluster",
		Long:  "Checks the kernel, the firewall, ports, routes, the clock and the engine. It needs no daemon and changes nothing.\nExits with 1 if something does not work. See also: shoal doctor.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error {
			return runPreflight(ctx, s, engine, advertise, form)
		},
	}
}
