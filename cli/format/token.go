package format

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/api/access"
)

// TokenRow is a row of `token ls`.
type TokenRow struct {
	ID, Name, Type, Role, Stacks, Grants, Expires, CreatedAt, CreatedBy string
	Owner, Parent                                                       string
}

// Tokens is the table of `token ls`.
func Tokens() Table {
	return Table{
		Default: "{{.Name}}\t{{.Type}}\t{{.Role}}\t{{.Stacks}}\t{{.Grants}}\t{{.Expires}}\t{{.Owner}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NAME", "Type": "TYPE", "Role": "ROLE", "Stacks": "STACKS", "Grants": "GRANTS",
			"Expires": "EXPIRES", "CreatedAt": "CREATED", "CreatedBy": "CREATED BY", "Owner": "OWNER", "Parent": "PARENT",
		},
	}
}

// TokenRows returns a row for each credential.
func TokenRows(credentials []access.Credential, now time.Time) []TokenRow {
	rows := make([]TokenRow, len(credentials))
	for i, c := range credentials {
		rows[i] = identityRow(c.Identity, now)
		rows[i].ID, rows[i].Type, rows[i].CreatedAt, rows[i].CreatedBy = c.ID, c.Type, timestamp(c.CreatedAt), c.CreatedBy
		rows[i].Owner = c.Owner
		rows[i].Parent = c.Parent
		if c.Suspended {
			rows[i].Expires += " (suspended)"
		}
		if len(c.Also) > 0 {
			rows[i].Stacks += "; " + describeScopes(c.Also)
		}
	}
	return rows
}

func identityRow(i access.Identity, now time.Time) TokenRow {
	grants := make([]string, len(i.Grants))
	for n, g := range i.Grants {
		grants[n] = string(g)
	}
	row := TokenRow{
		Name: i.Name, Role: string(i.Role), Stacks: cmp.Or(strings.Join(i.Stacks, ","), "(all)"),
		Grants: strings.Join(grants, ","), Expires: cmp.Or(timestamp(i.ExpiresAt), "never"),
	}
	if i.Expired(now) {
		row.Expires = "expired " + Ago(i.ExpiresAt, now)
	}
	return row
}

// WriteIdentity prints the output of `whoami`.
func WriteIdentity(w io.Writer, i access.Identity, now time.Time) error {
	row := identityRow(i, now)
	text := fmt.Sprintf("Name:     %s\nRole:     %s\nStacks:   %s\n", row.Name, row.Role, row.Stacks)
	if len(i.Also) > 0 {
		text += fmt.Sprintf("Login:    %s, by %d rules of provider %s\n", i.Login.User, len(i.Scopes()), i.Login.Provider)
	} else if i.Login.Provider != "" {
		text += fmt.Sprintf("Login:    %s, by rule %d of provider %s\n", i.Login.User, i.Login.Rule, i.Login.Provider)
	}
	if i.Role == access.Admin && !i.Unrestricted() {
		text += "Access:   as a deployer, with all grants for hosts except engine\n"
	}
	if row.Grants != "" {
		text += "Grants:   " + row.Grants + "\n"
	}
	if len(i.Also) > 0 {
		text += "Also:     " + describeScopes(i.Also) + "\n"
	}
	if !i.ExpiresAt.IsZero() {
		text += "Expires:  " + row.Expires + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func describeScopes(scopes []access.Scope) string {
	texts := make([]string, len(scopes))
	for i, s := range scopes {
		texts[i] = string(s.Role) + " of " + cmp.Or(strings.Join(s.Stacks, ","), "all stacks")
		if len(s.Grants) > 0 {
			texts[i] += " with " + joinAll(s.Grants, ",")
		}
	}
	return strings.Join(texts, "; ")
}
