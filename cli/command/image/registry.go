package image

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// RegistryCommand returns `shoal registry`.
func RegistryCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "registry", Short: "Manage the cluster's logins to image registries",
		Commands: []*command.Command{login(s), listRegistries(s), {
			Name: "logout", Operands: "REGISTRY [REGISTRY...]", Short: "Remove logins", Min: 1, Max: -1,
			Run: s.Each(func(ctx context.Context, api *client.Client, host string) error {
				return logout(ctx, s, api, imagespec.NormalizeRegistry(host))
			}),
		}},
	}
}

const loginHelp = `Reads the password from standard input, or asks for it, and checks it with the registry. Without REGISTRY, it logs in to Docker Hub.
All pulls and builds of the covered stacks then use the login, also those of rollbacks. Replacing a login restarts nothing.`

func login(s *command.Shell) *command.Command {
	var request imagespec.LoginRequest
	f := &command.Flags{}
	f.Text(&request.Username, "username,u", "User name")
	f.Toggle(new(bool), "password-stdin", "Read the password from standard input, which is the default")
	f.Text(&request.Program, "program", "Have the managers get and renew the credentials with docker-credential-NAME")
	stacks := command.AddList(f, "stack", "Cover only the stacks whose name matches a pattern with * and ?")
	f.Find("stack").Def("those of the present login, or all")
	run := func(ctx context.Context, api *client.Client, args []string) (err error) {
		request.Registry = imagespec.DockerHub
		if len(args) > 0 {
			request.Registry = imagespec.NormalizeRegistry(args[0])
		}
		request.Stacks = *stacks
		request.Program = strings.TrimPrefix(request.Program, "docker-credential-")
		if (request.Username == "") == (request.Program == "") {
			return &command.ExitError{Code: command.CodeFlag, Err: errors.New("specify either --username or --program")}
		}
		if request.Username != "" {
			if request.Password, err = readPassword(ctx, s); err != nil {
				return err
			}
		}
		if err := request.Validate(); err != nil {
			return err
		}
		stored, err := api.PutRegistryLogin(ctx, request)
		if err != nil {
			return err
		}
		s.Report(stored)
		fmt.Fprintf(s.Out, "Logged in to %s for %s.\n", stored.Registry, coverage(stored.Stacks))
		return nil
	}
	return &command.Command{
		Name: "login", Reports: true, Operands: "[OPTIONS] [REGISTRY]", Short: "Store or replace the login for a registry",
		Long: loginHelp, Flags: f, Max: 1, Run: s.Connected(run),
	}
}

// readPassword reads all lines of a pipe, because the JSON key of a cloud account has several.
func readPassword(ctx context.Context, s *command.Shell) (string, error) {
	if s.Terminal().Is {
		return s.ReadSecret(ctx, "Password: ")
	}
	return s.ReadValue("", "-")
}

func coverage(stacks []string) string {
	if len(stacks) == 0 {
		return "all services"
	}
	return "the stacks " + strings.Join(stacks, ", ")
}

// registryRow is a row of `registry ls`.
type registryRow struct{ Registry, Login, Stacks, Status string }

func listRegistries(s *command.Shell) *command.Command {
	l, f := command.NewList("registries")
	table := format.Table{
		Default: "{{.Registry}}\t{{.Login}}\t{{.Stacks}}\t{{.Status}}",
		Quiet:   "{{.Registry}}",
		Headers: map[string]string{"Registry": "REGISTRY", "Login": "LOGIN", "Stacks": "STACKS", "Status": "STATUS"},
	}
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List logins, and whether their registries accept them", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			logins, err := api.CheckRegistryLogins(ctx)
			if err != nil {
				return err
			}
			s.Report(logins)
			rows := make([]registryRow, len(logins))
			for i, login := range logins {
				rows[i] = registryRow{
					Registry: login.Registry, Login: cmp.Or(login.Username, "docker-credential-"+login.Program),
					Stacks: cmp.Or(strings.Join(login.Stacks, ", "), "all"), Status: cmp.Or(login.Failure.Error, "accepted"),
				}
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, rows)
		}),
	}
}
