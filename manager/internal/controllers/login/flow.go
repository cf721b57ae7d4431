package login

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/plain"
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

// startDevice posts the request itself, because the library sends no client secret with it.
func (i *issuer) startDevice(ctx context.Context, spec access.ProviderSpec, config *oauth2.Config) (access.LoginPrompt, error) {
	if config.Endpoint.DeviceAuthURL == "" {
		return access.LoginPrompt{}, apierr.Precondition("provider %s does not offer the device flow: omit --device", spec.Name)
	}
	var response oauth2.DeviceAuthResponse
	if err := i.post(ctx, config, config.Endpoint.DeviceAuthURL, url.Values{"scope": {strings.Join(config.Scopes, " ")}}, &response); err != nil {
		return access.LoginPrompt{}, refusal(spec, err)
	}
	return access.LoginPrompt{
		URL:      plain.Line(cmp.Or(response.VerificationURIComplete, response.VerificationURI), 2000),
		UserCode: plain.Line(response.UserCode, maxReasonBytes), DeviceCode: response.DeviceCode,
		Interval: cmp.Or(time.Duration(response.Interval)*time.Second, defaultInterval),
	}, nil
}

// oauthError is the refusal of an endpoint.
type oauthError struct {
	Code        string `json:"error"`
	Description string `json:"error_description"`
}

func (e *oauthError) Error() string { return strings.TrimSuffix(e.Code+": "+e.Description, ": ") }

// post sends a form as the client, and decodes the response.
func (i *issuer) post(ctx context.Context, config *oauth2.Config, endpoint string, form url.Values, out any) error {
	usesHeader := config.Endpoint.AuthStyle == oauth2.AuthStyleInHeader
	form.Set("client_id", config.ClientID)
	if !usesHeader && config.ClientSecret != "" {
		form.Set("client_secret", config.ClientSecret)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if usesHeader {
		request.SetBasicAuth(url.QueryEscape(config.ClientID), url.QueryEscape(config.ClientSecret))
	}
	response, err := i.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := json.NewDecoder(response.Body)
	switch {
	case response.StatusCode == http.StatusOK:
		return body.Decode(out)
	case response.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("it responded with %s", response.Status)
	}
	refused := &oauthError{Code: response.Status}
	_ = body.Decode(refused) // the status is enough
	return refused
}

func refusal(spec access.ProviderSpec, err error) error {
	refused, isRefused := errors.AsType[*oauthError](err)
	switch {
	case !isRefused:
		return unreachable(spec, err)
	case refused.Code == "authorization_pending":
		return ErrPending
	case refused.Code == "slow_down":
		return ErrSlowDown
	}
	return unauthenticated("provider %s refused the login: %.300v; try again, or ask an admin to check the client's settings", spec.Name, refused)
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
	raw := r.IDToken
	if raw == "" {
		if raw, err = found.redeem(ctx, spec, r); err != nil {
			return User{}, err
		}
	}
	token, err := found.Verifier(&oidc.Config{ClientID: spec.ClientID}).Verify(ctx, raw)
	if err != nil {
		return User{}, unauthenticated("provider %s: invalid ID token: %s", spec.Name, strings.TrimPrefix(err.Error(), "oidc: "))
	}
	if isCodeFlow := r.IDToken == "" && r.Code != ""; isCodeFlow && (r.Nonce == "" || token.Nonce != r.Nonce) {
		return User{}, unauthenticated("provider %s: the ID token belongs to another login", spec.Name)
	}
	return newUser(spec, token, r.IDToken != "")
}

// redeem returns the ID token for a code or a device code.
func (i *issuer) redeem(ctx context.Context, spec access.ProviderSpec, r access.LoginRequest) (string, error) {
	form := url.Values{"grant_type": {deviceGrant}, "device_code": {r.DeviceCode}}
	if r.Code != "" {
		if r.Issuer != spec.Issuer && (r.Issuer != "" || i.metadata.SendsIssuer) {
			return "", unauthenticated("the response is from the issuer %.200q, and not from provider %s", r.Issuer, spec.Name)
		}
		form = url.Values{"grant_type": {"authorization_code"}, "code": {r.Code}, "redirect_uri": {r.RedirectURL}, "code_verifier": {r.Verifier}}
	}
	config := i.config(spec, r.RedirectURL)
	var response struct {
		IDToken string `json:"id_token"`
	}
	if err := i.post(ctx, config, config.Endpoint.TokenURL, form, &response); err != nil {
		return "", refusal(spec, err)
	}
	if response.IDToken == "" {
		return "", unauthenticated("provider %s has sent no ID token: allow the scope openid for its client", spec.Name)
	}
	return response.IDToken, nil
}
