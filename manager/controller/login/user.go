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
	"shoal/internal/text/plain"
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
	// claims adds those of UserInfo to tokenClaims.
	claims, tokenClaims claims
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

// with adds the claims of UserInfo that c lacks, if they are about the same user.
func (c claims) with(info claims) claims {
	if info.first("sub") != c.first("sub") {
		return c
	}
	merged := maps.Clone(info)
	maps.Copy(merged, c)
	switch {
	case c.first("email") == "":
		merged["email_verified"] = info["email_verified"]
	case c.first("email") != info.first("email"):
		merged["email_verified"] = c["email_verified"]
	}
	maps.DeleteFunc(merged, func(_ string, values []string) bool { return len(values) == 0 })
	return merged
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

func newUser(spec access.ProviderSpec, token *oidc.IDToken, info claims, isReusable bool) (User, error) {
	var raw json.RawMessage
	if err := token.Claims(&raw); err != nil || token.Subject == "" {
		return User{}, unauthenticated("provider %s: the ID token has no subject", spec.Name)
	}
	u := User{subject: token.Subject, tokenClaims: claims{}, expiresAt: token.Expiry}
	u.tokenClaims.add("", raw, 0)
	u.claims = u.tokenClaims.with(info)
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
	return cmp.Or(c.first("preferred_username"), c.first("upn"))
}
