package login

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

// Find returns the provider with a name.
func Find(v *state.View, name string) (*state.Provider, error) {
	if p := v.Provider(name); p != nil {
		return p, nil
	}
	return nil, apierr.NotFound("provider", name)
}

// Present returns a provider without its secret.
func Present(v *state.View, p *state.Provider) access.Provider {
	out := access.Provider{ProviderSpec: p.Spec, Rules: append([]access.Rule{}, p.Rules...)}
	out.ClientSecret = ""
	if root, err := pki.ParseCert(v.Cluster().RootCert); err == nil {
		out.CAHash = pki.CAHash(root)
	}
	return out
}

// Options returns what those who have yet to log in may know.
func Options(v *state.View) []access.LoginOption {
	options := []access.LoginOption{}
	for p := range v.Providers() {
		option := access.LoginOption{Name: p.Spec.Name, Type: p.Spec.Type}
		if p.Spec.Type.IsCI() {
			option.Audience = p.Spec.ClientID
		}
		options = append(options, option)
	}
	return options
}

// New returns the provider for a valid spec. An ID token for one cluster must be of no use in another, so the default audience names this one.
func New(v *state.View, spec access.ProviderSpec) (*state.Provider, error) {
	switch {
	case v.Provider(spec.Name) != nil:
		return nil, apierr.Conflict(`provider %s already exists: choose another name, or run "shoal provider rm %[1]s"`, spec.Name)
	case len(slices.Collect(v.Providers())) >= access.MaxProviders:
		return nil, apierr.Conflict(`a cluster can have at most %d providers: remove one with "shoal provider rm"`, access.MaxProviders)
	}
	if spec.ClientID == "" {
		spec.ClientID = "shoal:" + v.Cluster().ID
	}
	spec.Match = cmp.Or(spec.Match, access.MatchFirst)
	return &state.Provider{Spec: spec}, nil
}

// Updated returns a provider after an update.
func Updated(v *state.View, name string, update access.ProviderUpdate) (*state.Provider, error) {
	old, err := Find(v, name)
	if err != nil {
		return nil, err
	}
	p := *old
	if update.ClientSecret != nil {
		p.Spec.ClientSecret = *update.ClientSecret
	}
	if update.Scopes != nil {
		p.Spec.Scopes = *update.Scopes
	}
	if update.CACert != nil {
		p.Spec.CACert = *update.CACert
	}
	p.Spec.Match = cmp.Or(update.Match, p.Spec.Match)
	if err := p.Spec.Validate(); err != nil {
		return nil, apierr.Invalid("%v", err)
	}
	return &p, nil
}

// PlanPut stores a provider. If fewer of its rules apply than before, its users must log in again.
func PlanPut(v *state.View, p *state.Provider) []state.Change {
	changes := []state.Change{state.Put(p)}
	if old := v.Provider(p.Spec.Name); old != nil && old.Spec.Match == access.MatchAll && p.Spec.Match != access.MatchAll {
		changes = append(changes, revoke(tokensOf(v, func(l access.Login) bool { return l.Provider == p.Spec.Name }))...)
	}
	return changes
}

// PlanRemoval removes a provider, and revokes its tokens and what those have created.
func PlanRemoval(v *state.View, name string) ([]state.Change, error) {
	if _, err := Find(v, name); err != nil {
		return nil, err
	}
	revoked := lineage.Revoke(v, func(c access.Credential) bool { return c.DependsOn(name, 0) })
	return append(revoked, state.Delete(state.KindProvider, name)), nil
}

// WithRule returns a provider with a further rule, which precedes the one with the ID before, or else is its last.
func WithRule(v *state.View, name string, rule access.Rule, before string) (*state.Provider, error) {
	old, err := Find(v, name)
	if err != nil {
		return nil, err
	}
	if err := rule.ValidateFor(old.Spec.Type); err != nil {
		return nil, apierr.Invalid("%v", err)
	}
	if len(old.Rules) >= access.MaxRules {
		return nil, apierr.Conflict(`a provider can have at most %d rules: remove one with "shoal provider disallow"`, access.MaxRules)
	}
	position := len(old.Rules)
	if before != "" {
		if position, err = findRule(old, before); err != nil {
			return nil, err
		}
	}
	if err := checkOrder(old, rule, position); err != nil {
		return nil, err
	}
	p := *old
	p.LastRule++
	rule.ID = p.LastRule
	p.Rules = slices.Insert(slices.Clone(p.Rules), position, rule)
	return &p, nil
}

// checkOrder refuses a new rule that would never apply, or would keep another from applying.
func checkOrder(p *state.Provider, rule access.Rule, position int) error {
	if p.Spec.Match == access.MatchAll {
		return nil
	}
	for _, earlier := range p.Rules[:position] {
		if shadows(earlier, rule) {
			return apierr.Conflict("the rule would never apply, because rule %d comes first and matches the same users: add --before %[1]d", earlier.ID)
		}
	}
	for _, later := range p.Rules[position:] {
		if isReplacement := shadows(later, rule); shadows(rule, later) && !isReplacement {
			return apierr.Conflict(`rule %d would no longer apply, because the new rule comes first and matches its users: `+
				`omit --before, or run "shoal provider disallow %s %[1]d"`, later.ID, p.Spec.Name)
		}
	}
	return nil
}

// shadows reports whether each claim of an earlier rule matches all that some claim of a later one does.
func shadows(earlier, later access.Rule) bool {
	for _, general := range earlier.Claims {
		isCovered := func(c access.Claim) bool {
			isWider := strings.Contains(c.Pattern, "*") && strings.Contains(general.Pattern, "?")
			return c == general || c.Name == general.Name && !isWider && matches(general, c.Pattern)
		}
		if !slices.ContainsFunc(later.Claims, isCovered) {
			return false
		}
	}
	return true
}

// findRule returns the index of the rule with an ID.
func findRule(p *state.Provider, ref string) (int, error) {
	ruleID, _ := strconv.Atoi(ref) // no rule has the ID 0
	if i := ruleIndex(p, ruleID); i >= 0 {
		return i, nil
	}
	return 0, apierr.NotFound("rule "+ref+" of provider", p.Spec.Name)
}

func ruleIndex(p *state.Provider, ruleID int) int {
	return slices.IndexFunc(p.Rules, func(r access.Rule) bool { return r.ID == ruleID })
}

// PlanRuleRemoval removes a rule, and revokes the tokens that it has given, and what those have created.
func PlanRuleRemoval(v *state.View, name, ruleRef string) ([]state.Change, error) {
	old, err := Find(v, name)
	if err != nil {
		return nil, err
	}
	i, err := findRule(old, ruleRef)
	if err != nil {
		return nil, err
	}
	p := *old
	p.Rules = slices.Delete(slices.Clone(p.Rules), i, i+1)
	revoked := lineage.Revoke(v, func(c access.Credential) bool { return c.DependsOn(name, old.Rules[i].ID) })
	return append(revoked, state.Put(&p)), nil
}

// PlanOwnerRemoval revokes the credentials of a person, and removes the rules that name them. It also returns the names of both.
func PlanOwnerRemoval(v *state.View, person string) (changes []state.Change, names []string) {
	ended := map[string][]int{} // by provider
	for old := range v.Providers() {
		ids := old.Spec.RulesOf(person, old.Rules)
		if len(ids) == 0 {
			continue
		}
		p := *old
		p.Rules = slices.DeleteFunc(slices.Clone(p.Rules), func(r access.Rule) bool { return slices.Contains(ids, r.ID) })
		changes = append(changes, state.Put(&p))
		ended[p.Spec.Name] = ids
		for _, id := range ids {
			names = append(names, access.RuleName(p.Spec.Name, id))
		}
	}
	revoked := lineage.Revoke(v, func(c access.Credential) bool { return c.EndsWith(person, ended) })
	for _, c := range revoked {
		names = append(names, c.Name(v))
	}
	return append(changes, revoked...), names
}
