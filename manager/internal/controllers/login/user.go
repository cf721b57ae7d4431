package login

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/plain"
)

const (
	maxNameBytes   = 200
	maxClaimsBytes = 4000 // in a message
	maxClaimDepth  = 4
	// maxIDTokenTime bounds how long a used ID token must be remembered.
	maxIDTokenTime = 31 * 24 * time.Hour
)

// User is the content of a verified ID token.
type User struct {
	subject, name string
	claims        claims
	// digest is set for a token that the caller has sent, and could send again until expiresAt.
	digest    string
	expiresAt time.Time
}

// claims has the values of each claim as text. The name of a nested claim is its path.
type claims map[string][]string

func (c claims) add(name string, raw json.RawMessage, depth int) {
	var text string
	var items []json.RawMessage
	var fields map[string]json.RawMessage
	switch {
	case string(raw) == "null", depth > maxClaimDepth:
	case json.Unmarshal(raw, &text) == nil:
		c[name] = append(c[name], text)
	case json.Unmarshal(raw, &items) == nil:
		for _, item := range items {
			c.add(name, item, depth+1)
		}
	case json.Unmarshal(raw, &fields) == nil:
		for key, field := range fields {
			c.add(strings.TrimPrefix(name+"."+key, "."), field, depth+1)
		}
	default:
		c[name] = append(c[name], string(raw))
	}
}

func (c claims) first(name string) string { return cmp.Or(c[name]...) }

func (c claims) hasVerifiedEmail() bool { return c.first("email_verified") == "true" }

func (c claims) match(wanted access.Claim) bool {
	if wanted.Name == "email" && !c.hasVerifiedEmail() {
		return false
	}
	return slices.ContainsFunc(c[wanted.Name], func(value string) bool { return matches(wanted, value) })
}

// matches ignores the case of ASCII letters in addresses, which providers keep as they were typed.
func matches(wanted access.Claim, value string) bool {
	if wanted.Name == "email" {
		wanted.Pattern = lowerASCII(wanted.Pattern)
		value = lowerASCII(value)
	}
	return wanted.Matches(value)
}

// lowerASCII keeps other letters, some of which would become those of another domain.
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, text)
}

// String leaves out what is of no use in a rule.
func (c claims) String() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if !slices.Contains([]string{"iss", "aud", "exp", "iat", "nbf", "jti", "nonce", "at_hash", "c_hash", "s_hash", "auth_time", "sid"}, name) {
			parts = append(parts, name+"="+strings.Join(c[name], ","))
		}
	}
	return plain.Line(strings.Join(parts, " "), maxClaimsBytes)
}

func newUser(spec access.ProviderSpec, token *oidc.IDToken, isReusable bool) (User, error) {
	var raw json.RawMessage
	if err := token.Claims(&raw); err != nil || token.Subject == "" {
		return User{}, unauthenticated("provider %s: the ID token has no subject", spec.Name)
	}
	u := User{subject: token.Subject, claims: claims{}, expiresAt: token.Expiry}
	u.claims.add("", raw, 0)
	u.name = plain.Line(cmp.Or(u.claims.userName(spec.Type), u.subject), maxNameBytes)
	if isReusable && time.Until(token.Expiry) > maxIDTokenTime {
		return User{}, unauthenticated("provider %s: the ID token is valid for more than 31 days: request a shorter one", spec.Name)
	}
	if isReusable {
		u.digest = fmt.Sprintf("%x", sha256.Sum256(raw)) // a signature can have several spellings
	}
	return u, nil
}

func (c claims) userName(t access.ProviderType) string {
	switch {
	case t == access.GitHub:
		return fmt.Sprintf("%s run %s by %s", c.first("repository"), c.first("run_id"), c.first("actor"))
	case t == access.GitLab:
		return fmt.Sprintf("%s pipeline %s by %s", c.first("project_path"), c.first("pipeline_id"), c.first("user_login"))
	case c.hasVerifiedEmail() && c.first("email") != "":
		return c.first("email")
	}
	return c.first("preferred_username")
}

// ruleAmong returns the first rule that matches. Merged rights would carry the grants of one stack to another.
func (u User) ruleAmong(provider string, rules []access.Rule) (access.Rule, error) {
	isUnmatched := func(c access.Claim) bool { return !u.claims.match(c) }
	for _, r := range rules {
		if !slices.ContainsFunc(r.Claims, isUnmatched) {
			return r, nil
		}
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
