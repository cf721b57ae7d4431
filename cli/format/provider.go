package format

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"shoal/api/access"
)

// ProviderRow is a row of `provider ls`.
type ProviderRow struct {
	Name, Type, Issuer, ClientID, CAHash string
	Match                                string
	Rule, Claims, Role, Stacks, Grants   string
}

// Providers is the table of `provider ls`.
func Providers() Table {
	return Table{
		Default: "{{.Name}}\t{{.Type}}\t{{.Rule}}\t{{.Claims}}\t{{.Role}}\t{{.Stacks}}\t{{.Grants}}\t{{.Match}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"Name": "NAME", "Type": "TYPE", "Issuer": "ISSUER", "ClientID": "CLIENT ID", "CAHash": "CA HASH",
			"Rule": "RULE", "Claims": "CLAIMS", "Role": "ROLE", "Stacks": "STACKS", "Grants": "GRANTS", "Match": "MATCH",
		},
	}
}

// ProviderRows returns a row for each rule, and one for a provider without rules or if omitsRules is set.
func ProviderRows(providers []access.Provider, omitsRules bool) (rows []ProviderRow) {
	for _, p := range providers {
		row := ProviderRow{Name: p.Name, Type: string(p.Type), Issuer: p.Issuer, ClientID: p.ClientID, CAHash: p.CAHash}
		row.Match = string(cmp.Or(p.Match, "unset"))
		if omitsRules || len(p.Rules) == 0 {
			rows = append(rows, row)
			continue
		}
		for _, r := range p.Rules {
			row.Rule = strconv.Itoa(r.ID)
			row.Claims = joinAll(r.Claims, " ")
			row.Role = string(r.Role)
			row.Stacks = joinAll(r.Stacks, ",")
			row.Grants = joinAll(r.Grants, ",")
			rows = append(rows, row)
		}
	}
	return rows
}

func joinAll[T any](items []T, separator string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = fmt.Sprint(item)
	}
	return strings.Join(texts, separator)
}
