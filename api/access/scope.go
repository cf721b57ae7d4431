package access

import "slices"

// Scope is one role, with the stacks and the grants that belong to it. Its fields are those of Rights.
type Scope struct {
	Role   Role
	Stacks []string `json:",omitempty"`
	Grants []Grant  `json:",omitempty"`
}

func (s Scope) covers(stack string) bool {
	isNamed := stack != "" && slices.ContainsFunc(s.Stacks, func(pattern string) bool { return matches(pattern, stack) })
	return len(s.Stacks) == 0 || isNamed
}

func (s Scope) deploys() bool { return s.Role == Deployer || s.Role == Admin }

// Combine returns the rights of one or more scopes.
func Combine(scopes []Scope) Rights {
	if slices.ContainsFunc(scopes, func(s Scope) bool { return s.Role == Admin && len(s.Stacks) == 0 }) {
		return Rights{Role: Admin}
	}
	rank := func(s Scope) int { return slices.Index([]Role{Viewer, Deployer, Admin}, s.Role) }
	sorted := slices.SortedStableFunc(slices.Values(scopes), func(a, b Scope) int { return rank(b) - rank(a) })
	return Rights{Role: sorted[0].Role, Stacks: sorted[0].Stacks, Grants: sorted[0].Grants, Also: append([]Scope(nil), sorted[1:]...)}
}

func (r Rights) firstScope() Scope { return Scope{Role: r.Role, Stacks: r.Stacks, Grants: r.Grants} }

// Scopes is the reverse of Combine.
func (r Rights) Scopes() []Scope { return append([]Scope{r.firstScope()}, r.Also...) }

func (r Rights) anyScope(test func(Scope) bool) bool {
	return test(r.firstScope()) || slices.ContainsFunc(r.Also, test)
}

// Patterns returns the stack patterns of all scopes.
func (r Rights) Patterns() (patterns []string) {
	for _, s := range r.Scopes() {
		patterns = append(patterns, s.Stacks...)
	}
	return patterns
}

// Deploying returns the rights without the further scopes that only view.
func (r Rights) Deploying() Rights {
	r.Also = slices.DeleteFunc(slices.Clone(r.Also), func(s Scope) bool { return !s.deploys() })
	return r
}

// For merges the scopes that may deploy a stack into one, so that no other scope lends it a grant or an object.
// If there is no such scope, the result cannot deploy the stack either.
func (r Rights) For(stack string) Rights {
	if len(r.Also) == 0 || !r.CanDeploy(stack) {
		return r.Deploying()
	}
	merged := Rights{Role: Deployer}
	coversAll := false
	for _, s := range r.Scopes() {
		if !s.deploys() || !s.covers(stack) {
			continue
		}
		coversAll = coversAll || len(s.Stacks) == 0
		merged.Stacks = append(merged.Stacks, s.Stacks...)
		merged.Grants = append(merged.Grants, s.Grants...)
		if s.Role == Admin { // the role itself would become unrestricted with coversAll
			merged.Grants = append(merged.Grants, slices.DeleteFunc(HostGrants(), func(g Grant) bool { return g == Engine })...)
		}
	}
	if coversAll {
		merged.Stacks = nil
	}
	return merged
}
