package login

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/internal/plain"
	"shoal/manager/control"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// maxTokensOfUser keeps one user from using up the cluster's credentials. The oldest token gives way.
const maxTokensOfUser = 100

// Credential returns the credential that the rules of a provider give to a user. It has no hash yet.
func Credential(p *state.Provider, u User, id string, now time.Time) (*state.Credential, error) {
	rule, err := u.ruleAmong(p.Spec.Name, p.Rules)
	if err != nil {
		return nil, err
	}
	ttl := access.LoginTTL
	if p.Spec.Type.IsCI() {
		ttl = access.CILoginTTL
	}
	subject := plain.Line(u.subject, 2*maxNameBytes)
	c := &state.Credential{ID: id, CreatedBy: "provider " + p.Spec.Name + " for subject " + subject}
	c.CreatedAt = now
	c.Identity = access.Identity{
		Name: tokenName(u.name, id), Rights: rule.Rights, ExpiresAt: now.Add(ttl),
		Login: access.Login{Provider: p.Spec.Name, Subject: subject, User: u.name, Rule: rule.ID},
	}
	return c, nil
}

var invalidInTokenName = regexp.MustCompile(`[^a-zA-Z0-9_.@-]+`)

// tokenName begins with the user, so that an admin finds the token in a list.
func tokenName(user, id string) string {
	const maxUserBytes, idBytes = 50, 8
	name := strings.TrimLeft(invalidInTokenName.ReplaceAllString(user, "-"), "_.@-")
	return strings.TrimPrefix(name[:min(len(name), maxUserBytes)]+"-"+id[:idBytes], "-")
}

// PlanLogin stores the credential of a user, unless their ID token was used before or their rule is gone.
func PlanLogin(v *state.View, p *state.Provider, u User, c *state.Credential, now time.Time) ([]state.Change, error) {
	if current := v.Provider(p.Spec.Name); current == nil || !current.CreatedAt.Equal(p.CreatedAt) || ruleIndex(current, c.Identity.Login.Rule) < 0 {
		return nil, unauthenticated("provider %s has changed during the login: try again", p.Spec.Name)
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
	slices.SortFunc(own, func(a, b *state.Credential) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return append(changes, revoke(own[:max(len(own)+1-maxTokensOfUser, 0)])...), nil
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
