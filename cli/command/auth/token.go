// Package auth implements the commands for logins, contexts, tokens and providers.
package auth

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// Command returns `shoal token`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "token", Short: "Manage access tokens and their roles",
		Commands: []*command.Command{create(s), list(s), update(s), remove(s), confirm(s)},
	}
}

const createdMessage = `Created token %s (%s). It is shown only once:

    %s

Use it with:

    export SHOAL_HOST=tcp://%s SHOAL_TOKEN=<token>
    shoal whoami
`

func create(s *command.Shell) *command.Command {
	var quiet bool
	f := &command.Flags{}
	rights := AddRightsFlags(f)
	f.Toggle(&quiet, "quiet,q", "Only display the token")
	return &command.Command{
		Name: "create", Reports: true, Operands: "[OPTIONS] NAME", Short: "Create a token for a user or a pipeline", Flags: f, Min: 1, Max: 1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			request, err := rights.Request(args[0])
			if err != nil {
				return err
			}
			created, err := api.CreateToken(ctx, request)
			if err != nil {
				return err
			}
			s.Report(created)
			if quiet {
				_, err = fmt.Fprintln(s.Out, created.Token)
				return err
			}
			addr, err := ManagerAddress(ctx, api)
			if err != nil { // the token must still be shown
				addr = "MANAGER:2377"
			}
			_, err = fmt.Fprintf(s.Out, createdMessage, created.Name, created.Role, created.Token, addr)
			return err
		}),
	}
}

// ManagerAddress returns the cluster address of the manager that a client is connected to.
func ManagerAddress(ctx context.Context, api *client.Client) (string, error) {
	info, err := api.Info(ctx)
	if err != nil {
		return "", err
	}
	for _, m := range info.Swarm.RemoteManagers {
		if m.NodeID == info.Swarm.NodeID {
			return m.Addr, nil
		}
	}
	return net.JoinHostPort(info.Swarm.NodeAddr, "2377"), nil
}

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "name", "role", "owner")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List tokens and certificates with their owners",
		Long: "The filter owner includes what that person has created. --format also supports .Parent.", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			all, err := api.ListTokens(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			all = slices.DeleteFunc(all, func(c access.Credential) bool {
				isOfOthers := filter.Contains("owner") && !slices.ContainsFunc(filter.Get("owner"), c.BelongsTo)
				return isOfOthers || !filter.FuzzyMatch("name", c.Name) || !filter.ExactMatch("role", string(c.Role))
			})
			if slices.ContainsFunc(all, func(c access.Credential) bool { return c.Suspended }) {
				s.Warn([]string{"credentials are suspended after a restore: revoke those that should not have access, then run 'shoal token confirm'"})
			}
			s.Report(all)
			return format.Write(s.Out, format.Tokens(), l.Format, l.Quiet, format.TokenRows(all, time.Now()))
		}),
	}
}

// WhoamiCommand returns `shoal whoami`.
func WhoamiCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "whoami", Reports: true, Short: "Show your name, role and scope",
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			identity, err := api.Whoami(ctx)
			if err != nil {
				return err
			}
			s.Report(identity)
			return format.WriteIdentity(s.Out, identity, time.Now())
		}),
	}
}
