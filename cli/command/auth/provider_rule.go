package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
)

func allow(s *command.Shell) *command.Command {
	var rule access.Rule
	f := &command.Flags{}
	f.Func(func(text string) error {
		name, pattern, _ := strings.Cut(text, "=")
		if name == "" || pattern == "" {
			return errors.New("must be NAME=VALUE, such as groups=shop")
		}
		rule.Claims = append(rule.Claims, access.Claim{Name: name, Pattern: pattern})
		return nil
	}, "list", "claim", "Require a claim as NAME=VALUE; the value may have * and ?")
	var before string
	f.Text(&before, "before", "Number of the rule that this one precedes").Def("it is the last")
	rights := AddRoleFlags(f)
	run := func(ctx context.Context, api *client.Client, args []string) error {
		request, err := rights.Request(args[0])
		if err != nil {
			return err
		}
		rule.Rights = request.Rights
		p, err := api.AddRule(ctx, args[0], rule, before)
		if err != nil {
			return err
		}
		s.Warn(ruleWarnings(p.Issuer, rule))
		added := slices.MaxFunc(p.Rules, func(a, b access.Rule) int { return cmp.Compare(a.ID, b.ID) })
		fmt.Fprintf(s.Out, "Added rule %d to provider %s.\n", added.ID, p.Name)
		return nil
	}
	return &command.Command{
		Name: "allow", Operands: "[OPTIONS] PROVIDER", Short: "Give a role to those who have certain claims",
		Long:  "A rule matches if all its claims do. Unless the provider has --match all, only the first rule that matches applies.",
		Flags: f, Min: 1, Max: 1, Run: s.Connected(run),
	}
}

func disallow(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "disallow", Operands: "PROVIDER RULE", Short: "Remove a rule by its number, and revoke its logins and what those have created", Min: 2, Max: 2,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			if number, _ := strconv.Atoi(args[1]); number > 0 { // the cluster refuses any other
				if err := confirmRevocation(ctx, s, api, args[0], number); err != nil {
					return err
				}
			}
			if err := api.RemoveRule(ctx, args[0], args[1]); err != nil {
				return err
			}
			fmt.Fprintf(s.Out, "Removed rule %s of provider %s, and revoked its tokens.\n", args[1], args[0])
			return nil
		}),
	}
}

// confirmRevocation shows what ends with a rule, or for 0 with the provider. A user at a terminal
// is asked if that is more than logins.
func confirmRevocation(ctx context.Context, s *command.Shell, api *client.Client, provider string, rule int) error {
	ending, err := selectRevoked(ctx, api, func(c access.Credential) bool { return c.DependsOn(provider, rule) })
	if err != nil {
		return err
	}
	hasLasting := slices.ContainsFunc(ending, func(c access.Credential) bool { return c.Login.Provider == "" })
	return confirmRevoked(s, ending, hasLasting && s.Terminal().Is)
}

// ruleWarnings says where a rule about addresses does not do what it seems to.
func ruleWarnings(issuer string, rule access.Rule) []string {
	has := func(name string) bool {
		return slices.ContainsFunc(rule.Claims, func(c access.Claim) bool { return c.Name == name })
	}
	switch {
	case !has("email"):
	case issuer == "https://accounts.google.com" && !has("hd"):
		return []string{"a personal Google account can have a company's address, and outlasts its employee: for Google Workspace, also require --claim hd=DOMAIN"}
	case strings.HasPrefix(issuer, "https://login.microsoftonline.com/"):
		return []string{"the rule matches nobody, because Microsoft Entra does not verify email: use the claim roles, groups or oid"}
	}
	return nil
}
