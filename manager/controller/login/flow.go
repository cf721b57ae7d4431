package login

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
)

const (
	deviceGrant     = "urn:ietf:params:oauth:grant-type:device_code"
	defaultInterval = 5 * time.Second
	maxReasonBytes  = 300
)

// The results of a device flow that has not ended.
var (
	ErrPending  = errors.New("the user has not confirmed the code yet")
	ErrSlowDown = errors.New("the provider asks for a longer interval")
)

func unauthenticated(format string, args ...any) error {
	return errdefs.ErrUnauthenticated.WithMessage(plain.Line(fmt.Sprintf(format, args...), 2*maxReasonBytes))
}

// Start returns where a user logs in.
func (i *Issuers) Start(ctx context.Context, spec access.ProviderSpec, start access.LoginStart) (access.LoginPrompt, error) {
	if spec.Type.IsCI() {
		return access.LoginPrompt{}, apierr.Invalid("provider %s is for CI jobs, which send an ID token", spec.Name)
	}
	found, err := i.get(ctx, spec)
	if err != nil {
		return access.LoginPrompt{}, err
	}
	config := found.config(spec, start.RedirectURL)
	if start.RedirectURL == "" {
		return found.startDevice(ctx, spec, config)
	}
	if start.State == "" || start.Nonce == "" || start.Challenge == "" {
		return access.LoginPrompt{}, apierr.Invalid("State, Nonce and Challenge are required with a RedirectURL")
	}
	address := config.AuthCodeURL(start.State, oidc.Nonce(start.Nonce),
		oauth2.SetAuthURLParam("code_challenge", start.Challenge), oauth2.SetAuthURLParam("code_challenge_method", "S256"))
	if err := access.CheckIssuerURL(address); err != nil {
		return access.LoginPrompt{}, apierr.Precondition("provider %s has no valid login page: %v", spec.Name, err)
	}
	return access.LoginPrompt{URL: address}, nil
}

// Verify returns who a request proves to be.
func (i *Issuers) Verify(ctx context.Context, spec access.ProviderSpec, r access.LoginRequest) (User, error) {
	if r.IDToken == "" && (spec.Type.IsCI() || r.Code+r.DeviceCode == "") {
		return User{}, apierr.Invalid("the request for provider %s has no ID token", spec.Name)
	}
	found, err := i.get(ctx, spec)
	if err != nil {
		return User{}, err
	}
	granted := tokens{IDToken: r.IDToken}
	if r.IDToken == "" {
		if granted, err = found.redeem(ctx, spec, r); err != nil {
			return User{}, err
		}
	}
	token, err := found.Verifier(&oidc.Config{ClientID: spec.ClientID}).Verify(ctx, granted.IDToken)
	if err != nil {
		return User{}, unauthenticated("provider %s: invalid ID token: %s", spec.Name, strings.TrimPrefix(err.Error(), "oidc: "))
	}
	if isCodeFlow := r.IDToken == "" && r.Code != ""; isCodeFlow && (r.Nonce == "" || token.Nonce != r.Nonce) {
		return User{}, unauthenticated("provider %s: the ID token belongs to another login", spec.Name)
	}
	info, err := found.userInfo(ctx, granted.AccessToken)
	if err != nil {
		return User{}, unreachable(spec, err)
	}
	return newUser(spec, token, info, r.IDToken != "")
}

type tokens struct {
	IDToken     string `json:"id_token"`
	AccessToken string `json:"access_token"`
}

// redeem returns the tokens for a code or a device code.
func (i *issuer) redeem(ctx context.Context, spec access.ProviderSpec, r access.LoginRequest) (granted tokens, _ error) {
	form := deviceForm(r.DeviceCode)
	if r.Code != "" {
		if r.Issuer != spec.Issuer && (r.Issuer != "" || i.metadata.SendsIssuer) {
			return granted, unauthenticated("the response is from the issuer %.200q, and not from provider %s", r.Issuer, spec.Name)
		}
		form = url.Values{"grant_type": {"authorization_code"}, "code": {r.Code}, "redirect_uri": {r.RedirectURL}, "code_verifier": {r.Verifier}}
	}
	// Okta refuses an ID beside Basic. Entra refuses any secret from a device.
	ways := []clientAuth{onlyBasic, secretInForm, basicWithID, withoutSecret}
	if err := i.post(ctx, spec, ways, i.Endpoint().TokenURL, form, &granted); err != nil {
		return granted, refusal(spec, err)
	}
	if granted.IDToken == "" {
		return granted, unauthenticated("provider %s has sent no ID token: allow the scope openid for its client", spec.Name)
	}
	return granted, nil
}
