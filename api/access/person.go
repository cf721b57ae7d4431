package access

import (
	"fmt"
	"slices"
	"strings"
)

// person returns the one user whom a rule can match, or "".
func (r Rule) person() string {
	for _, c := range r.Claims {
		isName := slices.Contains([]string{"email", "sub", "preferred_username", "upn"}, c.Name)
		if isName && !strings.ContainsAny(c.Pattern, "*?") {
			return c.Pattern
		}
	}
	return ""
}

// RulesOf returns the IDs of the rules that name a person, and so end with their access. It leaves out
// a rule that may keep a later one with at least the same role from applying to them.
func (p ProviderSpec) RulesOf(person string, rules []Rule) (ids []int) {
	rank := func(r Rule) int { return slices.Index([]Role{Viewer, Deployer, Admin}, r.Role) }
	for i, rule := range rules {
		if person == "" || p.Type.IsCI() || !strings.EqualFold(rule.person(), person) {
			continue
		}
		mayGiveMore := func(later Rule) bool { return later.person() == "" && rank(later) >= rank(rule) }
		isRestriction := p.Match != MatchAll && !rule.Unrestricted() && slices.ContainsFunc(rules[i+1:], mayGiveMore)
		if !isRestriction {
			ids = append(ids, rule.ID)
		}
	}
	return ids
}

// EndsWith reports whether the credential is revoked with a person, whose rules are given by provider.
func (c Credential) EndsWith(person string, rules map[string][]int) bool {
	isOfRule := func(id int) bool { return c.DependsOn(c.Provider, id) }
	return c.BelongsTo(person) || slices.ContainsFunc(rules[c.Provider], isOfRule)
}

// RuleName names a rule in a list of what was removed.
func RuleName(provider string, id int) string {
	return fmt.Sprintf("rule %d of provider %s", id, provider)
}
