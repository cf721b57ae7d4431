// Package lineage says whose each credential is, revokes those of a person or a login rule, and keeps what was
// revoked or rotated so across a restore.
package lineage

import (
	"cmp"
	"slices"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
	"shoal/manager/authz"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxAncestors bounds a chain of tokens that each create the next. The first ones, who are people, stay.
const maxAncestors = 32

// Present returns a credential as the API lists it.
func Present(v *state.View, c *state.Credential) access.Credential {
	return access.Credential{
		ID: c.ID, Type: c.Type(), Identity: c.Identity, CreatedAt: c.CreatedAt, CreatedBy: c.CreatedBy,
		Origin: originOf(v, c), Suspended: v.IsSuspended(c),
	}
}

// originOf derives the origin of a Git source's token, which follows its source.
func originOf(v *state.View, c *state.Credential) access.Origin {
	if source := v.GitSourceOf(c); source != nil {
		return access.Origin{Owner: "stack " + source.Spec.Stack, Parent: "Git source", GitSource: source.Spec.Stack}
	}
	return c.Origin
}

// OfLogin returns the origin of a login's token.
func OfLogin(login access.Login, rules []int) access.Origin {
	return access.Origin{Owner: login.User, Parent: "provider " + login.Provider, Provider: login.Provider, Rules: rules}
}

// Assign makes a caller the parent of c, which must not be a stored object. owner may be "".
func Assign(v *state.View, c *state.Credential, caller authz.Caller, owner string) {
	if parent := v.Credential(caller.Credential); parent != nil {
		c.Origin = below(v, parent)
	} else {
		c.Origin = FromAuthor(v, c, caller.String())
	}
	c.Origin.Owner = cmp.Or(owner, c.Origin.Owner)
}

// Inherit follows Assign for a credential that renews another under a new name. It ends with that one's holder.
func Inherit(v *state.View, c, renewed *state.Credential) {
	c.Origin.Owner = originOf(v, renewed).Owner
	c.Origin.Ancestors = append(c.Origin.Ancestors, renewed.Identity.Name)
}

func below(v *state.View, parent *state.Credential) access.Origin {
	origin := originOf(v, parent)
	origin.Parent = parent.Type() + " " + parent.Identity.Name
	origin.Ancestors = slices.Clone(origin.Ancestors[:min(len(origin.Ancestors), maxAncestors)])
	for _, name := range []string{origin.Owner, cmp.Or(parent.Identity.Login.Subject, parent.Identity.Name)} {
		if !slices.Contains(origin.Ancestors, name) {
			origin.Ancestors = append(origin.Ancestors, name)
		}
	}
	return origin
}

// The forms of authz.Caller.String. That text is all that a manager forwards about the user of its socket.
var (
	holderText = lazyregexp.New(`^(token|certificate|client) (\S+)( \(admin\))?$`)
	loginText  = lazyregexp.New(`^(.+) via (\S+) \(admin\)$`)
	socketText = lazyregexp.New(`^uid \d+ \(([^)]+)\)(?: for (\S+))?`)
)

// FromAuthor returns the origin of c, given the text of the caller that creates it.
func FromAuthor(v *state.View, c *state.Credential, author string) access.Origin {
	origin := access.Origin{Owner: c.Identity.Name, Parent: author}
	person := ""
	if match := holderText.FindStringSubmatch(author); match != nil {
		person = match[2]
		if parent := v.CredentialByName(person); parent != nil && parent.Type() == match[1] && parent.CreatedAt.Before(c.CreatedAt) {
			return below(v, parent)
		}
	} else if match := loginText.FindStringSubmatch(author); match != nil {
		person = match[1]
		origin.Provider = match[2]
		origin.Rules = adminRules(v.Provider(origin.Provider))
	} else if match := socketText.FindStringSubmatch(author); match != nil && cmp.Or(match[2], match[1]) != "root" {
		person = cmp.Or(match[2], match[1])
	}
	if person != "" {
		origin.Owner = person
		origin.Ancestors = []string{person}
	}
	return origin
}

// adminRules returns the rules whose logins can create credentials. p may be nil.
func adminRules(p *state.Provider) (ids []int) {
	for _, rule := range query.Deref(p).Rules {
		if rule.Unrestricted() {
			ids = append(ids, rule.ID)
		}
	}
	return ids
}

// Revoke deletes the selected credentials.
func Revoke(v *state.View, selects func(access.Credential) bool) (changes []state.Change) {
	for c := range v.Credentials() {
		if selects(Present(v, c)) {
			changes = append(changes, state.Delete(state.KindCredential, c.ID))
		}
	}
	return changes
}

// PlanTransfer gives a credential another owner. The caller becomes its parent, so that nobody can put their own out of reach.
func PlanTransfer(v *state.View, ref string, caller authz.Caller, owner string) ([]state.Change, error) {
	old := cmp.Or(v.Credential(ref), v.CredentialByName(ref))
	switch {
	case old == nil:
		return nil, apierr.NotFound("token", ref)
	case old.Identity.Login.Provider != "":
		return nil, apierr.Invalid(`token %s is that of a login, and stays with its user: use "shoal token create" for another`, ref)
	case v.GitSourceOf(old) != nil:
		return nil, apierr.Invalid("token %s belongs to a Git source, which keeps running when a person leaves", ref)
	}
	next := *old
	Assign(v, &next, caller, owner)
	return []state.Change{state.Put(&next)}, nil
}
