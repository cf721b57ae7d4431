package token

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"shoal/api/client"
	"shoal/cli/command"
)

// LoginCommand returns `shoal login`.
func LoginCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "login", Operands: "[tcp://HOST:PORT...]", Short: "Store the addresses of managers and a token", Max: -1,
		Long: "Reads the token from standard input or a prompt, and checks it. The addresses default to --host or SHOAL_HOST.\n" +
			"The token is kept by Docker's credential helper if one is configured, and otherwise in a file that only you can read.",
		Run: func(ctx context.Context, args []string) error {
			hosts := client.SplitHosts(cmp.Or(strings.Join(args, ","), s.Host.Addr, s.Getenv("SHOAL_HOST")))
			for _, host := range hosts {
				if !strings.HasPrefix(host, "tcp://") { // not quoted: it may be the token
					return errors.New("give the address of each manager as tcp://HOST:PORT, and the token on standard input")
				}
			}
			token, err := s.ReadSecret(ctx, "Token: ")
			if err != nil {
				return err
			}
			token = strings.TrimSpace(token)
			if token == "" {
				return errors.New("no token on standard input: ask an admin for one from 'shoal token create'")
			}
			caller, err := s.Login(ctx, hosts, token)
			if err == nil {
				fmt.Fprintf(s.Out, "Logged in as %s (%s)\n", caller.Name, caller.Role)
			}
			return err
		},
	}
}

// LogoutCommand returns `shoal logout`.
func LogoutCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "logout", Short: "Remove the stored addresses and token",
		Long: "The token stays valid until it expires or an admin runs 'shoal token rm'.",
		Run: func(context.Context, []string) error {
			hosts, err := s.Logout()
			switch {
			case err != nil:
			case len(hosts) == 0:
				fmt.Fprintln(s.Out, "Not logged in")
			default:
				fmt.Fprintln(s.Out, "Logged out of", strings.Join(hosts, ", "))
			}
			return err
		},
	}
}
