package node

import (
	"context"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/workflow/provision"
)

const addHelp = `Prepares and joins the hosts as 'shoal cluster create' does, and admits them in the firewalls of the other nodes.
After a failure, run the same command again to continue.`

func nodeAdd(s *command.Shell) *command.Command {
	var setup provision.Setup
	f := &command.Flags{}
	setup.AddFlags(f)
	f.Choice(&setup.Roles.Role, "role", "Role of the new nodes", "worker", "manager").Def("manager if that gives the cluster three or an odd number, else worker")
	return &command.Command{
		Name: "add", Operands: "[OPTIONS] [USER@]HOST[:PORT]...", Short: "Add hosts that you reach with SSH to the cluster",
		Long: addHelp, Flags: f, Min: 1, Max: -1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, hosts []string) error {
			return provision.Add(ctx, s, api, setup, hosts)
		}),
	}
}
