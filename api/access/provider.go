package access

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// ProvidersPath is the route of providers.
const ProvidersPath = "/shoal/v1/providers"

// The issuers of the hosted CI systems.
const (
	GitHubIssuer = "https://token.actions.githubusercontent.com"
	GitLabIssuer = "https://gitlab.com"
)

// Limits of providers.
const (
	MaxProviders = 20
	MaxRules     = 500 // of one provider

	maxTextBytes = 1024
	maxCABytes   = 64 << 10
)

// ProviderType says who logs in with a provider.
type ProviderType string

// The types.
const (
	OIDC   ProviderType = "oidc"   // people, with a browser
	GitHub ProviderType = "github" // jobs of GitHub Actions
	GitLab ProviderType = "gitlab" // jobs of GitLab CI
)

// ProviderSpec is an OpenID Connect issuer whose ID tokens can be exchanged for tokens of the cluster.
type ProviderSpec struct {
	Name   string
	Type   ProviderType
	Issuer string
	// ClientID is the audience of ID tokens. For CI systems it defaults to one that names the cluster.
	ClientID string `json:",omitempty"`
	// ClientSecret is never returned.
	ClientSecret string `json:",omitempty"`
	// Scopes are requested besides openid. The default is those of profile, email and groups that the issuer offers.
	Scopes []string `json:",omitempty"`
	// CACert replaces the system's certificate authorities. It is in PEM.
	CACert string `json:",omitempty"`
	// Match defaults to MatchFirst. It is "" for a provider of 1.1.0, whose rules were written without UserInfo.
	Match Match `json:",omitempty"`
}

// Match says which of the rules that match a user apply.
type Match string

// The values of Match.
const (
	MatchFirst Match = "first"
	MatchAll   Match = "all"
)

// ProviderUpdate changes the fields of a ProviderSpec that are not nil. Rules and tokens stay.
type ProviderUpdate struct {
	ClientSecret *string   `json:",omitempty"`
	Scopes       *[]string `json:",omitempty"`
	CACert       *string   `json:",omitempty"`
	// Match revokes the tokens of logins if it changes from MatchAll.
	Match Match `json:",omitempty"`
}

// Provider is a provider as the API reports it.
type Provider struct {
	ProviderSpec
	Rules []Rule
	// CAHash identifies the cluster's root CA, for "shoal login --ca-hash".
	CAHash string
}

// Rule gives rights to those whose ID token has all of some claims.
type Rule struct {
	ID     int `json:",omitempty"` // assigned by the cluster
	Claims []Claim
	Rights
}

// Claim matches a claim of an ID token, or any of its items. Name may be a path such as realm_access.roles.
// In Pattern, * matches any text and ? one character.
type Claim struct{ Name, Pattern string }

func (c Claim) String() string { return c.Name + "=" + c.Pattern }

// Matches reports whether the pattern matches a value.
func (c Claim) Matches(value string) bool {
	expression := strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(c.Pattern))
	isMatch, _ := regexp.MatchString("^"+expression+"$", value) // an invalid pattern matches nothing
	return isMatch
}

// IsCI reports whether jobs log in with the provider, and not people.
func (t ProviderType) IsCI() bool { return t == GitHub || t == GitLab }

// IDClaims returns the claims that identify a repository or its owner for good. Names can be taken over.
func (t ProviderType) IDClaims() []string {
	switch t {
	case GitHub:
		return []string{"repository_id", "repository_owner_id"}
	case GitLab:
		return []string{"project_id", "namespace_id"}
	default:
		return nil
	}
}

var providerName = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,31}$`)

// Validate reports the first invalid field.
func (p ProviderSpec) Validate() error {
	switch {
	case !providerName.MatchString(p.Name):
		return fmt.Errorf("invalid name %.80q: use 1 to 32 letters, digits, '_', '.' or '-', starting with a letter or digit", p.Name)
	case p.Type != OIDC && !p.Type.IsCI():
		return fmt.Errorf("invalid type %.80q: use oidc, github or gitlab", p.Type)
	case !slices.Contains([]Match{"", MatchFirst, MatchAll}, p.Match):
		return fmt.Errorf("invalid match %.80q: use first or all", p.Match)
	case p.Type == OIDC && strings.TrimSuffix(p.Issuer, "/") == GitHubIssuer:
		return errors.New("invalid issuer: it is that of GitHub Actions; use --github")
	case p.Type == OIDC && p.ClientID == "":
		return errors.New("a client ID is required: register a client with the issuer, and pass --client-id")
	case p.Type.IsCI() && (p.ClientSecret != "" || len(p.Scopes) > 0):
		return errors.New("a client secret and scopes have no effect on a CI system: remove them")
	case max(len(p.Issuer), len(p.ClientID), len(p.ClientSecret), len(strings.Join(p.Scopes, " "))) > maxTextBytes:
		return fmt.Errorf("the issuer, the client ID, the client secret and the scopes have at most %d bytes each", maxTextBytes)
	case p.CACert != "" && (len(p.CACert) > maxCABytes || !x509.NewCertPool().AppendCertsFromPEM([]byte(p.CACert))):
		return errors.New("invalid CA certificate: use a PEM file of at most 64 KiB")
	}
	if err := CheckIssuerURL(p.Issuer); err != nil {
		return fmt.Errorf("invalid issuer: %w", err)
	}
	return nil
}

// CheckIssuerURL refuses a URL of an issuer at which others could read or change the traffic.
func CheckIssuerURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return errors.New("use a URL such as https://id.example.com, without a user or password")
	}
	addr, _ := netip.ParseAddr(u.Hostname()) // invalid for a name
	isLoopback := addr.IsLoopback() || u.Hostname() == "localhost"
	if u.Scheme == "https" || u.Scheme == "http" && isLoopback {
		return nil
	}
	return fmt.Errorf("%.100s does not use HTTPS, which is required except on the loopback address", text)
}

var numericID = lazyregexp.New(`^[0-9]+$`)

// ValidateFor reports the first invalid field of a rule for a type of provider.
func (r Rule) ValidateFor(t ProviderType) error {
	if len(r.Claims) > MaxEntries {
		return fmt.Errorf("too many claims: use at most %d", MaxEntries)
	}
	for _, c := range r.Claims {
		if c.Name == "" || c.Pattern == "" || len(c.String()) > maxTextBytes {
			return fmt.Errorf("invalid claim %.80q: use NAME=VALUE, with at most %d bytes", c, maxTextBytes)
		}
	}
	isID := func(c Claim) bool {
		return slices.Contains(t.IDClaims(), c.Name) && numericID.MatchString(c.Pattern)
	}
	if t.IsCI() && !slices.ContainsFunc(r.Claims, isID) {
		return fmt.Errorf("a rule for %s needs the numeric ID in %s, because anybody can take over a name that is given up: add --claim %s=NUMBER",
			t, strings.Join(t.IDClaims(), " or "), t.IDClaims()[0])
	}
	if !slices.ContainsFunc(r.Claims, Claim.isSelective) {
		return errors.New("the rule would match everybody whom the issuer knows: add a claim such as groups=NAME")
	}
	return r.Validate()
}

// isSelective reports whether a claim can tell the users of one issuer apart.
func (c Claim) isSelective() bool {
	isCommon := slices.Contains([]string{"iss", "aud", "azp", "typ", "exp", "iat", "nbf", "email_verified"}, c.Name)
	return !isCommon && strings.Trim(c.Pattern, "*?@.") != ""
}
