package login

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/text/plain"
)

// verifierPrefix begins a device code that carries its PKCE verifier, so that neither clients nor the leader keep one.
const verifierPrefix = "shoal-pkce:"

// startDevice posts the request itself, because the library sends no client secret with it.
func (i *issuer) startDevice(ctx context.Context, spec access.ProviderSpec, config *oauth2.Config) (access.LoginPrompt, error) {
	endpoint := config.Endpoint.DeviceAuthURL
	if endpoint == "" {
		return access.LoginPrompt{}, apierr.Precondition("provider %s does not offer the device flow: omit --device", spec.Name)
	}
	ways := []clientAuth{secretInForm, basicWithID, onlyBasic} // Dex reads only the form, and fails only in the browser
	form := url.Values{"scope": {strings.Join(config.Scopes, " ")}}
	var response oauth2.DeviceAuthResponse
	err := i.post(ctx, spec, ways, endpoint, form, &response)
	if mayNeedAnotherForm(err) { // Keycloak can require PKCE, which the standard does not define for devices
		verifier := oauth2.GenerateVerifier()
		form.Set("code_challenge", oauth2.S256ChallengeFromVerifier(verifier))
		form.Set("code_challenge_method", "S256")
		err = i.post(ctx, spec, ways, endpoint, form, &response)
		response.DeviceCode = verifierPrefix + verifier + ":" + response.DeviceCode
	}
	if err != nil {
		return access.LoginPrompt{}, refusal(spec, err)
	}
	return access.LoginPrompt{
		URL:      plain.Line(cmp.Or(response.VerificationURIComplete, response.VerificationURI), 2000),
		UserCode: plain.Line(response.UserCode, maxReasonBytes), DeviceCode: response.DeviceCode,
		Interval: cmp.Or(time.Duration(response.Interval)*time.Second, defaultInterval),
	}, nil
}

// deviceForm returns the request that redeems a device code of startDevice.
func deviceForm(code string) url.Values {
	form := url.Values{"grant_type": {deviceGrant}, "device_code": {code}}
	if rest, hasVerifier := strings.CutPrefix(code, verifierPrefix); hasVerifier {
		verifier, code, _ := strings.Cut(rest, ":")
		form.Set("code_verifier", verifier)
		form.Set("device_code", code)
	}
	return form
}
