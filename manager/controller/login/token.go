package login

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/internal/text/plain"
	"shoal/manager/authz"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/manager/plan/lineage"
	"shoal/raftstore/state"
)

// maxTokensOfUser keeps one user from using up the cluster's credentials. The oldest token gives way.
const maxTokensOfUser = 100

// Credential returns the credential that the rules of a provider give to a user. It has no hash yet.
func Credential(p *state.Provider, u User, id string, now time.Time) (*state.Credential, error) {
	rules, err := u.rulesOf(p)
	if err != nil {
		return nil, err
	}
	var scopes []access.Scope
	var ruleIDs []int
	for _, rule := range rules {
		scopes = append(scopes, rule.Scopes()...)
		ruleIDs = append(ruleIDs, rule.ID)
	}
	ttl := access.LoginTTL
	if p.Spec.Type.IsCI() {
		ttl = access.CILoginTTL
	}
	subject := plain.Line(u.subject, 2*maxNameBytes)
	c := &state.Credential{ID: id, CreatedBy: "provider " + p.Spec.Name + " for subject " + subject}
	c.CreatedAt = now
	c.Identity = access.Identity{
		Name: tokenName(u.name, id), Rights: access.Combine(scopes), ExpiresAt: now.Add(ttl),
		Login: access.Login{Provider: p.Spec.Name, Subject: subject, User: u.name, Rule: ruleIDs[0]},
	}
	c.Origin = lineage.OfLogin(c.Identity.Login, ruleIDs)
	return c, nil
}

var invalidInTokenName = regexp.MustCompile(`[^a-zA-Z0-9_.@-]+`)

// tokenName begins with the user, so that an admin finds the token in a list.
func tokenName(user, id string) string {
	const maxUserBytes, idBytes = 50, 8
	name := strings.TrimLeft(invalidInTokenName.ReplaceAllString(user, "-"), "_.@-")
	return strings.TrimPrefix(name[:min(len(name), maxUserBytes)]+"-"+id[:idBytes], "-")
}

// PlanLogin stores the credential of a user, unless their ID token was used before or the provider has changed.
// It revokes their earlier tokens whose rules no longer match them.
func PlanLogin(v *state.View, p *state.Provider, u User, c *state.Credential, now time.Time) ([]state.Change, error) {
	if current := v.Provider(p.Spec.Name); current == nil || current.Version != p.Version {
		return nil, unauthenticated("provider %s has changed during the login: try again", p.Spec.Name)
	}
	if v.AreLoginsSuspended(p) {
		return nil, authz.ErrSuspended
	}
	if v.UsedIDToken(u.digest) != nil {
		return nil, unauthenticated("provider %s: the ID token was already used: log in once for each job, or request another", p.Spec.Name)
	}
	changes, err := control.PlanCredential(v, c, now)
	if err != nil {
		return nil, err
	}
	if u.digest != "" {
		changes = append(changes, state.Put(&state.UsedIDToken{Digest: u.digest, ExpiresAt: u.expiresAt.UTC()}))
	}
	own := tokensOf(v, func(l access.Login) bool { return l.Provider == p.Spec.Name && l.Subject == c.Identity.Login.Subject })
	own = slices.DeleteFunc(own, func(earlier *state.Credential) bool {
		// The jobs of a pipeline share a subject, but not their claims.
		isOutdated := !p.Spec.Type.IsCI() && u.hasLeft(p, lineage.Present(v, earlier).Rules)
		if isOutdated {
			changes = append(changes, state.Delete(state.KindCredential, earlier.ID))
		}
		return isOutdated
	})
	slices.SortFunc(own, func(a, b *state.Credential) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return append(changes, revoke(own[:max(len(own)+1-maxTokensOfUser, 0)])...), nil
}

// PlanLogout revokes a credential if it is the token of a login.
func PlanLogout(v *state.View, credentialID string) []state.Change {
	if c := v.Credential(credentialID); c != nil && c.Identity.Login.Provider != "" {
		return revoke([]*state.Credential{c})
	}
	return nil
}

func tokensOf(v *state.View, selects func(access.Login) bool) (tokens []*state.Credential) {
	for c := range v.Credentials() {
		if c.Identity.Login.Provider != "" && selects(c.Identity.Login) {
			tokens = append(tokens, c)
		}
	}
	return tokens
}

func revoke(tokens []*state.Credential) (changes []state.Change) {
	for _, c := range tokens {
		changes = append(changes, state.Delete(state.KindCredential, c.ID))
	}
	return changes
}

// Expiry returns the controller that deletes expired tokens of logins, and the records of expired ID tokens.
func Expiry(store controller.Store) controller.Controller {
	const everything = "logins"
	return func(ctx context.Context) error {
		q := controller.Queue{
			Store: store, Kind: state.KindCredential, Pace: controller.Every(time.Second),
			All: func(_ *state.View, dirty map[string]bool) { dirty[everything] = true },
			Touched: func(_ *state.View, events []state.Event, dirty map[string]bool) {
				if slices.ContainsFunc(events, func(e state.Event) bool { return e.Object().Kind() == state.KindCredential }) {
					dirty[everything] = true
				}
			},
			Plan: func(v *state.View, _ string, now time.Time) (controller.Result, error) {
				return planExpiry(v, now), nil
			},
		}
		return q.Run(ctx)
	}
}

func planExpiry(v *state.View, now time.Time) (result controller.Result) {
	// A later leader, whose clock is behind, must not accept an ID token again.
	const clockSkew = 5 * time.Minute
	expire := func(o state.Object, at time.Time) {
		if now.Before(at) {
			result.Due = controller.Earlier(result.Due, at)
		} else {
			result.Changes = append(result.Changes, state.Delete(o.Kind(), o.Key()))
		}
	}
	for _, c := range tokensOf(v, func(access.Login) bool { return true }) {
		expire(c, c.Identity.ExpiresAt)
	}
	for used := range v.UsedIDTokens() {
		expire(used, used.ExpiresAt.Add(clockSkew))
	}
	return result
}
