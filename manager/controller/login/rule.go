package login

import (
	"slices"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

func (c claims) meet(r access.Rule) bool {
	return !slices.ContainsFunc(r.Claims, func(wanted access.Claim) bool { return !c.match(wanted) })
}

// rulesOf returns the rules of a provider that apply to the user. There is at least one.
func (u User) rulesOf(p *state.Provider) ([]access.Rule, error) {
	name := p.Spec.Name
	dependsOnUserInfo := slices.IndexFunc(p.Rules, u.tokenClaims.meet) != slices.IndexFunc(p.Rules, u.claims.meet)
	if p.Spec.Match == "" && dependsOnUserInfo { // its rules were written for the ID token alone
		return nil, apierr.Denied(`the claims from UserInfo give %s another rule of provider %s: `+
			`an admin reviews the rules, and confirms them with "shoal provider update --match first %[2]s"`, u.name, name)
	}
	first, err := u.ruleAmong(name, p.Rules)
	if err != nil || p.Spec.Match != access.MatchAll {
		return []access.Rule{first}, err
	}
	matching := slices.DeleteFunc(slices.Clone(p.Rules), func(r access.Rule) bool { return !u.claims.meet(r) })
	if i := slices.IndexFunc(matching, access.Rule.Unrestricted); i >= 0 {
		return matching[i : i+1], nil
	}
	if len(matching) > access.MaxEntries { // managers forward the rights in a header
		return nil, apierr.Denied("more than %d rules of provider %s match %s: an admin must merge some", access.MaxEntries, name, u.name)
	}
	return matching, nil
}

// hasLeft reports whether any of some rules no longer matches the user.
func (u User) hasLeft(p *state.Provider, ruleIDs []int) bool {
	return slices.ContainsFunc(p.Rules, func(r access.Rule) bool { return slices.Contains(ruleIDs, r.ID) && !u.claims.meet(r) })
}

// ruleAmong returns the first rule that matches.
func (u User) ruleAmong(provider string, rules []access.Rule) (access.Rule, error) {
	if i := slices.IndexFunc(rules, u.claims.meet); i >= 0 {
		return rules[i], nil
	}
	hint := ""
	if u.claims.first("_claim_names.groups") != "" || u.claims.first("hasgroups") == "true" {
		hint += "; the provider has left out your groups because there are too many, so a rule must use the claim roles"
	}
	if u.claims.first("email") != "" && !u.claims.hasVerifiedEmail() {
		hint += "; email matches only if email_verified is true"
	}
	return access.Rule{}, apierr.Denied(`no rule of provider %s matches %s%s; an admin can add one with "shoal provider allow". Your claims: %s`,
		provider, u.name, hint, u.claims)
}
