package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
)

// ProviderCommand returns `shoal provider`.
func ProviderCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "provider", Short: "Manage logins with OpenID Connect, GitHub Actions and GitLab",
		Commands: []*command.Command{createProvider(s), updateProvider(s), listProviders(s), allow(s), disallow(s), {
			Name: "rm", Aliases: []string{"remove"}, Operands: "NAME [NAME...]", Short: "Remove providers, and revoke their logins and what those have created", Min: 1, Max: -1,
			Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
				if err := confirmRevocation(ctx, s, api, name, 0); err != nil {
					return err
				}
				return api.RemoveProvider(ctx, name)
			}),
		}},
	}
}

// connectionFlags are those that an update can change.
type connectionFlags struct {
	*command.Flags
	secretFile, caFile string
	match              string
	scopes             *[]string
}

func newConnectionFlags() *connectionFlags {
	f := &connectionFlags{Flags: &command.Flags{}}
	f.Text(&f.secretFile, "client-secret-file", "File with the secret of a confidential client, or - for standard input")
	f.scopes = command.AddList(f.Flags, "scope", "Request a scope besides openid")
	f.Find("scope").Def("those of profile, email and groups that the issuer offers")
	f.Text(&f.caFile, "ca-file", "PEM file with the authority of the issuer's certificate").Def("the system's authorities")
	f.Choice(&f.match, "match", "Apply the first rule that matches a user, or all", string(access.MatchFirst), string(access.MatchAll))
	return f
}

func (f *connectionFlags) read(s *command.Shell) (u access.ProviderUpdate, _ error) {
	readFile := func(flag, name string) (*string, error) {
		if !f.Changed(flag) {
			return nil, nil
		}
		text, err := s.ReadValue(flag, name)
		return &text, err
	}
	var errSecret, errCA error
	u.ClientSecret, errSecret = readFile("client-secret-file", f.secretFile)
	u.CACert, errCA = readFile("ca-file", f.caFile)
	u.Match = access.Match(f.match)
	if f.Changed("scope") {
		u.Scopes = f.scopes
	}
	return u, errors.Join(errSecret, errCA)
}

func createProvider(s *command.Shell) *command.Command {
	var spec access.ProviderSpec
	var isGitHub, isGitLab bool
	f := newConnectionFlags()
	f.Find("match").Def("first")
	f.Text(&spec.Issuer, "issuer", "URL of the issuer; for a self-hosted CI system, add --github or --gitlab")
	f.Text(&spec.ClientID, "client-id", "ID of the client that is registered with the issuer")
	f.Toggle(&isGitHub, "github", "Accept the jobs of GitHub Actions")
	f.Toggle(&isGitLab, "gitlab", "Accept the jobs of GitLab CI")
	run := func(ctx context.Context, api *client.Client, args []string) error {
		spec.Name = args[0]
		if err := setType(&spec, isGitHub, isGitLab); err != nil {
			return &command.ExitError{Code: command.CodeFlag, Err: err}
		}
		connection, err := f.read(s)
		if err != nil {
			return err
		}
		spec.ClientSecret = *cmp.Or(connection.ClientSecret, new(""))
		spec.CACert = *cmp.Or(connection.CACert, new(""))
		spec.Scopes = *f.scopes
		spec.Match = connection.Match
		created, err := api.CreateProvider(ctx, spec)
		if err != nil {
			return err
		}
		s.Report(created)
		printNextSteps(ctx, s, api, created)
		return nil
	}
	return &command.Command{
		Name: "create", Reports: true, Operands: "[OPTIONS] NAME", Short: "Add an issuer whose users can log in",
		Long: "Checks the issuer first. Nobody can log in until 'shoal provider allow' adds a rule.", Flags: f.Flags, Min: 1, Max: 1, Run: s.Connected(run),
	}
}

func setType(spec *access.ProviderSpec, isGitHub, isGitLab bool) error {
	switch {
	case isGitHub && isGitLab:
		return errors.New("conflicting options: specify either --github or --gitlab")
	case isGitHub:
		spec.Type = access.GitHub
		spec.Issuer = cmp.Or(spec.Issuer, access.GitHubIssuer)
	case isGitLab:
		spec.Type = access.GitLab
		spec.Issuer = cmp.Or(spec.Issuer, access.GitLabIssuer)
	case spec.Issuer == "":
		return errors.New("specify --issuer and --client-id, or --github, or --gitlab")
	default:
		spec.Type = access.OIDC
	}
	return nil
}

func printNextSteps(ctx context.Context, s *command.Shell, api *client.Client, p access.Provider) {
	addr, err := ManagerAddress(ctx, api)
	if err != nil {
		addr = "MANAGER:2377"
	}
	claim := "groups=GROUP"
	fmt.Fprintf(s.Out, "Created provider %s.\n\n", p.Name)
	if p.Type.IsCI() {
		claim = p.Type.IDClaims()[0] + "=NUMBER"
		fmt.Fprintf(s.Out, "The audience of its ID tokens is:\n\n    %s\n\n", p.ClientID)
	} else {
		fmt.Fprintf(s.Out, "Register these redirect URLs for client %s, the second for each dashboard:\n\n    %s\n    https://DASHBOARD/login/callback\n\n",
			p.ClientID, redirectURL(defaultLoginPort))
	}
	fmt.Fprintf(s.Out, "Add a rule, then log in:\n\n    shoal provider allow --claim %s --role deployer --stack STACK %s\n", claim, p.Name)
	fmt.Fprintf(s.Out, "    shoal login --provider %s --ca-hash %s tcp://%s\n", p.Name, p.CAHash, addr)
}

func updateProvider(s *command.Shell) *command.Command {
	f := newConnectionFlags()
	run := func(ctx context.Context, api *client.Client, args []string) error {
		connection, err := f.read(s)
		if err != nil {
			return err
		}
		before, _ := api.ListProviders(ctx) // the update fails too
		if _, err := api.UpdateProvider(ctx, args[0], connection); err != nil {
			return err
		}
		matchedAll := slices.ContainsFunc(before, func(p access.Provider) bool { return p.Name == args[0] && p.Match == access.MatchAll })
		if matchedAll && connection.Match == access.MatchFirst {
			s.Warn([]string{"its users must log in again, and get only the first rule that matches: check the order with 'shoal provider ls'"})
		}
		fmt.Fprintln(s.Out, args[0])
		return nil
	}
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] NAME", Short: "Change the client secret, the scopes, the authority or the matching of a provider",
		Flags: f.Flags, Min: 1, Max: 1, Run: s.Connected(run),
	}
}

func listProviders(s *command.Shell) *command.Command {
	l, f := command.NewList("names")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List providers and their rules, in the order in which they apply",
		Long: "--format also supports .Issuer, .ClientID, which is the audience of CI jobs, and .CAHash.", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			providers, err := api.ListProviders(ctx)
			if err != nil {
				return err
			}
			s.Report(providers)
			return format.Write(s.Out, format.Providers(), l.Format, l.Quiet, format.ProviderRows(providers, l.Quiet))
		}),
	}
}
