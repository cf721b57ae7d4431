package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/internal/text/shellword"
)

const removeHelp = `With --owner, it lists and revokes everything that a person holds or has created, also through other credentials,
and removes the login rules that name them. Git sources keep running.
To keep a pipeline's token, first give it another owner with 'shoal token update'.`

func remove(s *command.Shell) *command.Command {
	var owner string
	var isConfirmed bool
	f := &command.Flags{}
	f.Text(&owner, "owner", "Revoke all access of this person")
	f.Toggle(&isConfirmed, "force,f", "Do not prompt for confirmation")
	byOwner := s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
		return removeOwner(ctx, s, api, owner, isConfirmed)
	})
	return &command.Command{
		Name: "rm", Aliases: []string{"remove"}, Operands: "[OPTIONS] [NAME...]", Short: "Revoke tokens or certificates, and end their open streams",
		Long: removeHelp, Flags: f, Max: -1, Completes: "token",
		Run: func(ctx context.Context, args []string) error {
			switch {
			case (owner == "") == (len(args) == 0):
				return errors.New("specify either the names of tokens or --owner")
			case owner != "":
				return byOwner(ctx, args)
			}
			return s.Each(func(ctx context.Context, api *client.Client, name string) error { return removeOne(ctx, s, api, name) })(ctx, args)
		},
	}
}

// removeOne says if the name is also that of a person who keeps some access.
func removeOne(ctx context.Context, s *command.Shell, api *client.Client, name string) error {
	others, _ := selectRevoked(ctx, api, func(c access.Credential) bool { return c.Name != name && c.BelongsTo(name) }) // the removal fails too
	if len(others) > 0 {
		s.Warn([]string{fmt.Sprintf("%s holds or has created other credentials: to revoke them, run: shoal token rm --owner %s", name, shellword.Quote(name))})
	}
	return api.RemoveToken(ctx, name)
}

func removeOwner(ctx context.Context, s *command.Shell, api *client.Client, owner string, isConfirmed bool) error {
	providers, err := api.ListProviders(ctx)
	if err != nil {
		return err
	}
	rules := map[string][]int{}
	for _, p := range providers {
		for _, id := range p.RulesOf(owner, p.Rules) {
			rules[p.Name] = append(rules[p.Name], id)
			fmt.Fprintf(s.Err, "This also removes %s, which names %s.\n", access.RuleName(p.Name, id), owner)
		}
	}
	owned, err := selectRevoked(ctx, api, func(c access.Credential) bool { return c.EndsWith(owner, rules) })
	if err != nil {
		return err
	}
	if len(owned) == 0 && len(rules) == 0 {
		return fmt.Errorf("%s has no credentials: 'shoal token ls' shows the owners", owner)
	}
	if err := confirmRevoked(s, owned, !isConfirmed); err != nil {
		return err
	}
	names, err := api.RemoveTokensOf(ctx, owner)
	if err != nil {
		return err
	}
	fmt.Fprintln(s.Out, strings.Join(names, "\n"))
	if slices.ContainsFunc(owned, func(c access.Credential) bool { return c.Provider != "" }) {
		fmt.Fprintln(s.Err, "If another rule matches them, a new login works until the account is disabled at its provider.")
	}
	if slices.ContainsFunc(owned, access.Credential.Unrestricted) {
		fmt.Fprintln(s.Err, "An admin could also read the join tokens: replace them with 'shoal join-token --rotate manager' and 'shoal join-token --rotate worker'.")
	}
	return nil
}

func update(s *command.Shell) *command.Command {
	var request access.UpdateRequest
	f := &command.Flags{}
	f.Text(&request.Owner, "owner", "New owner (required)")
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] NAME [NAME...]", Short: "Give tokens or certificates another owner",
		Long:  "They then count as created by you. Their secrets stay the same, so replace one that its former owner may have kept.",
		Flags: f, Min: 1, Max: -1, Completes: "token",
		Run: s.Each(func(ctx context.Context, api *client.Client, name string) error {
			if request.Owner == "" {
				return errors.New("--owner is required")
			}
			return api.UpdateToken(ctx, name, request)
		}),
	}
}

func confirm(s *command.Shell) *command.Command {
	var isConfirmed bool
	f := &command.Flags{}
	f.Toggle(&isConfirmed, "force,f", "Do not prompt for confirmation")
	return &command.Command{
		Name: "confirm", Operands: "[OPTIONS]", Short: "Review and resume the credentials and login rules after a restore",
		Long: "A restore on a new host suspends them, because it cannot know what was revoked since the backup.\n" +
			"Repeat those revocations first. Run it on a manager, or over SSH.",
		Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			if err := showAccess(ctx, s, api); err != nil {
				return err
			}
			if !isConfirmed && !s.Confirm("Should all of these have access?") {
				return errors.New("nothing was confirmed: first revoke the others with 'shoal token rm' and 'shoal provider disallow'")
			}
			if err := api.ConfirmTokens(ctx); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, "Confirmed.")
			return nil
		}),
	}
}

func showAccess(ctx context.Context, s *command.Shell, api *client.Client) error {
	valid, errTokens := selectRevoked(ctx, api, func(c access.Credential) bool { return !c.Expired(time.Now()) })
	providers, errProviders := api.ListProviders(ctx)
	if err := cmp.Or(errTokens, errProviders); err != nil {
		return err
	}
	if err := showRevoked(s, "Credentials:", valid); err != nil || len(providers) == 0 {
		return err
	}
	fmt.Fprintln(s.Err, "Login rules:")
	return format.Write(s.Err, format.Providers(), "", false, format.ProviderRows(providers, false))
}
