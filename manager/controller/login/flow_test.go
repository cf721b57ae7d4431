package login

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"golang.org/x/oauth2"

	"shoal/api/access"
	"shoal/raftstore/state"
)

const details = `,"email":"ops@example.com","email_verified":true,"groups":["ops"]`

// mockProvider has the rules that a real one documents, or is reported to have.
type mockProvider struct {
	// refuses reports whether the token or device endpoint refuses a request. It may be nil.
	refuses func(r *http.Request, hasBasic bool) bool
	// userInfo is the response of that endpoint. With one, the ID token has no details.
	userInfo       string
	userInfoStatus int
	addressKey     string
}

var signingKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func (p mockProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, _ := signingKey()
	base := "http://" + r.Host
	_, _, hasBasic := r.BasicAuth()
	w.Header().Set("Content-Type", "application/json")
	switch path := r.URL.Path; {
	case r.Method == http.MethodPost && p.refuses != nil && p.refuses(r, hasBasic):
		http.Error(w, `{"error":"invalid_client"}`, http.StatusBadRequest)
	case path == "/keys":
		(&oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "1", Algorithm: oidc.RS256}}}).ServeHTTP(w, r)
	case path == "/device": // the code records what the request had
		fmt.Fprintf(w, `{"device_code":"%s:%s","user_code":"u",%q:%q}`,
			r.PostFormValue("client_secret"), r.PostFormValue("code_challenge"), cmp.Or(p.addressKey, "verification_uri"), base)
	case path == "/userinfo":
		w.WriteHeader(cmp.Or(p.userInfoStatus, http.StatusOK))
		fmt.Fprint(w, cmp.Or(p.userInfo, `{"sub":"7"}`))
	case path == "/token":
		text := fmt.Sprintf(`{"iss":%q,"aud":"c","sub":"7","nonce":"n","exp":%d`, base, time.Now().Unix()+60)
		if p.userInfo == "" {
			text += details
		}
		fmt.Fprintf(w, `{"access_token":"a","id_token":%q}`, oidctest.SignIDToken(key, "1", oidc.RS256, text+"}"))
	default:
		fmt.Fprintf(w, `{"issuer":"%[1]s","jwks_uri":"%[1]s/keys","token_endpoint":"%[1]s/token",
			"userinfo_endpoint":"%[1]s/userinfo","device_authorization_endpoint":"%[1]s/device"}`, base)
	}
}

// logIn returns the user's name, or the error.
func (p mockProvider) logIn(t *testing.T, match access.Match, isDevice bool) string {
	t.Helper()
	web := httptest.NewServer(p)
	defer web.Close()
	var issuers Issuers
	stored := &state.Provider{
		Spec:  access.ProviderSpec{Name: "company", Type: access.OIDC, Issuer: web.URL, ClientID: "c", ClientSecret: "s", Match: match},
		Rules: []access.Rule{{Claims: []access.Claim{{Name: "groups", Pattern: "ops"}, {Name: "email", Pattern: "*@example.com"}}}},
	}
	request := access.LoginRequest{Code: "code", Nonce: "n", Verifier: "v"}
	if isDevice {
		prompt, err := issuers.Start(t.Context(), stored.Spec, access.LoginStart{})
		if err != nil || prompt.URL == "" {
			return fmt.Sprint(prompt, err)
		}
		request = access.LoginRequest{DeviceCode: prompt.DeviceCode}
	}
	user, err := issuers.Verify(t.Context(), stored.Spec, request)
	if err == nil {
		_, err = user.rulesOf(stored)
	}
	if err != nil {
		return err.Error()
	}
	return user.name
}

func TestCommonProviders(t *testing.T) {
	const full = `{"sub":"7"` + details + "}"
	has := func(r *http.Request, name string) bool { return r.PostFormValue(name) != "" }
	for name, p := range map[string]mockProvider{
		"Okta":     {userInfo: full, refuses: func(r *http.Request, hasBasic bool) bool { return hasBasic == has(r, "client_id") }},
		"Authelia": {userInfo: full, refuses: func(r *http.Request, hasBasic bool) bool { return !hasBasic || has(r, "client_secret") }},
		"Entra": {userInfoStatus: http.StatusUnauthorized, refuses: func(r *http.Request, hasBasic bool) bool {
			return has(r, "device_code") && (hasBasic || has(r, "client_secret"))
		}},
		"Google": {addressKey: "verification_url", refuses: func(r *http.Request, _ bool) bool { return !has(r, "client_secret") }},
		"Dex":    {refuses: func(r *http.Request, _ bool) bool { return strings.HasPrefix(r.PostFormValue("device_code"), ":") }},
		"Keycloak": {refuses: func(r *http.Request, _ bool) bool {
			isProven := r.PostFormValue("device_code") == "s:"+oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier"))
			return !has(r, "code") && !has(r, "code_challenge_method") && !isProven
		}},
	} {
		for _, isDevice := range []bool{false, true} {
			if got := p.logIn(t, access.MatchFirst, isDevice); got != "ops@example.com" {
				t.Errorf("%s, device %t: %s", name, isDevice, got)
			}
		}
	}
}

func TestUserInfoWidensNothingUnasked(t *testing.T) {
	for want, c := range map[string]struct {
		mockProvider
		match access.Match
	}{
		"provider update --match first company": {mockProvider{userInfo: `{"sub":"7"` + details + "}"}, ""},
		"ops@example.com":                       {mockProvider{}, ""},
		"no rule":                               {mockProvider{userInfo: `{"sub":"8"` + details + "}"}, access.MatchAll},
		"cannot be reached":                     {mockProvider{userInfoStatus: http.StatusBadGateway}, access.MatchFirst},
	} {
		if got := c.logIn(t, c.match, false); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	token := claims{"sub": {"7"}, "email": {"ops@example.com"}}
	if token.with(claims{"sub": {"7"}, "email": {"own@example.org"}, "email_verified": {"true"}}).hasVerifiedEmail() {
		t.Error("the verification of one address counts for another")
	}
}
