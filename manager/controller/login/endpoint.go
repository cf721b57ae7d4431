package login

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"shoal/api/access"
)

// oauthError is the refusal of an endpoint.
type oauthError struct {
	Code        string `json:"error"`
	Description string `json:"error_description"`
	status      string
}

func (e *oauthError) Error() string {
	return strings.TrimSuffix(cmp.Or(e.Code, e.status)+": "+e.Description, ": ")
}

// mayNeedAnotherForm reports whether an endpoint has refused how a request was made, rather than the grant in it.
func mayNeedAnotherForm(err error) bool {
	refused, isRefused := errors.AsType[*oauthError](err)
	return isRefused && slices.Contains([]string{"", "invalid_client", "unauthorized_client", "invalid_request"}, refused.Code)
}

// clientAuth is a way in which a client identifies itself. An issuer does not say which one a client is registered for.
type clientAuth int

const (
	onlyBasic clientAuth = iota
	basicWithID
	secretInForm
	withoutSecret
)

func (a clientAuth) isBasic() bool { return a == onlyBasic || a == basicWithID }

// post sends a form as the client, and decodes the response. It tries further ways while the endpoint refuses the
// client, which it does before it uses up a code. If it refuses all, the error is the first.
func (i *issuer) post(ctx context.Context, spec access.ProviderSpec, ways []clientAuth, endpoint string, form url.Values, out any) (first error) {
	if spec.ClientSecret == "" {
		ways = []clientAuth{withoutSecret}
	}
	takesBasic := len(i.metadata.AuthMethods) == 0 || slices.Contains(i.metadata.AuthMethods, "client_secret_basic")
	for _, way := range ways {
		if way.isBasic() && !takesBasic {
			continue
		}
		request, err := way.request(ctx, spec, endpoint, maps.Clone(form))
		if err != nil {
			return err
		}
		if err = i.send(request, out); !mayNeedAnotherForm(err) {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

func (a clientAuth) request(ctx context.Context, spec access.ProviderSpec, endpoint string, form url.Values) (*http.Request, error) {
	if a != onlyBasic {
		form.Set("client_id", spec.ClientID)
	}
	if a == secretInForm {
		form.Set("client_secret", spec.ClientSecret)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if a.isBasic() {
		request.SetBasicAuth(url.QueryEscape(spec.ClientID), url.QueryEscape(spec.ClientSecret))
	}
	return request, nil
}

func (i *issuer) send(request *http.Request, out any) error {
	request.Header.Set("Accept", "application/json")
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
	refused := &oauthError{status: response.Status}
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

// statusRecorder keeps the status of the last response, for which the library has no error type.
type statusRecorder struct {
	next   http.RoundTripper
	status int
}

func (t *statusRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if err == nil {
		t.status = response.StatusCode
	}
	return response, err
}

// userInfo returns no claims if the endpoint refuses the token, as it does one that is meant for another API.
// An outage is an error, because a user could match another rule without those claims.
func (i *issuer) userInfo(ctx context.Context, accessToken string) (claims, error) {
	found := claims{}
	if accessToken == "" || i.UserInfoEndpoint() == "" {
		return found, nil
	}
	recorder := &statusRecorder{next: i.client.Transport}
	recording := *i.client
	recording.Transport = recorder
	info, err := i.UserInfo(oidc.ClientContext(ctx, &recording), oauth2.StaticTokenSource(&oauth2.Token{AccessToken: accessToken}))
	if recorder.status/100 == 4 && recorder.status != http.StatusTooManyRequests {
		return found, nil
	}
	var raw json.RawMessage
	if err != nil || info.Claims(&raw) != nil {
		return found, errors.New("its UserInfo endpoint has sent no valid response") // err can quote a whole page
	}
	found.add("", raw, 0)
	return found, nil
}
