package pages

import (
	"context"
	"time"

	"shoal/api/access"
	"shoal/internal/apierr"
)

const maxTokenDays = 3650

func tokensPage(ctx context.Context, r request) (page, error) {
	tokens, err := r.Client.ListTokens(ctx)
	rows := withActions(tokens, func(c access.Credential) []action {
		revoke := action{
			ID: "revoke-" + c.Name, Label: "Revoke", Title: "Revoke " + c.Name + "?", Text: "Whoever uses it loses access at once.",
			URL: objectPath("tokens", c.Name, "revoke"), Command: command("token", "rm", c.Name), Confirm: c.Name, Allowed: true,
		}
		if c.Name == r.Identity.Name {
			revoke.Unavailable = "You are logged in with it"
		}
		return []action{revoke}
	})
	roles := []string{string(access.Viewer), string(access.Deployer), string(access.Admin)}
	create := action{
		ID: "create", Label: "Create token", Title: "Create a token", Text: "It works for the CLI, the API and this dashboard.",
		URL: "/tokens", Command: command("token", "create") + " ", Allowed: true,
		Fields: []field{
			{Name: "name", Label: "Name", Type: "text"},
			{Name: "role", Label: "Role", Flag: "--role ", Choices: roles},
			{Name: "stacks", Label: "Stacks", Type: "textarea", Flag: "--stack ", Optional: true, Hint: "One pattern on each line, such as shop-*. Empty means all stacks."},
			{Name: "grants", Label: "Grants", Type: "textarea", Flag: "--grant ", Optional: true, Hint: "One on each line, such as host:shop.example.com."},
			{Name: "days", Label: "Days until it expires", Type: "number", Max: maxTokenDays, Flag: "--ttl ", Unit: "d", Optional: true, Hint: "Empty means never."},
		},
	}
	data := newList(r, rows, func(c row[access.Credential]) []string { return []string{c.Item.Name, string(c.Item.Role)} })
	return page{Title: "Tokens", Template: "tokens", Data: data, Actions: []action{create}}, err
}

func createToken(ctx context.Context, r request) (outcome, error) {
	grants := mapped(r.lines("grants"), func(text string) access.Grant { return access.Grant(text) })
	wanted := access.CreateRequest{Name: r.text("name"), Role: access.Role(r.text("role")), Stacks: r.lines("stacks"), Grants: grants}
	if r.text("days") != "" {
		days, err := r.number("days")
		if err != nil || days == 0 || days > maxTokenDays {
			return outcome{}, apierr.Invalid("days until it expires must be from 1 to %d, or empty", maxTokenDays)
		}
		wanted.TTL = time.Duration(days) * 24 * time.Hour
	}
	created, err := r.Client.CreateToken(ctx, wanted)
	return outcome{Message: "Created token " + wanted.Name + ". It is shown only once:", Secret: created.Token}, err
}

func revokeToken(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Revoked " + r.name() + "."}, r.Client.RemoveToken(ctx, r.name())
}
