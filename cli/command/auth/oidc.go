package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/internal/backoff"
)

// This file obtains a token of the cluster with an OpenID Connect provider. It contacts the provider
// only through the user's browser, or as a CI system prescribes.

const (
	// idTokenVariable is what a GitLab job declares under id_tokens.
	idTokenVariable = "SHOAL_ID_TOKEN"
	// userTime is how long a login waits for its user.
	userTime = 10 * time.Minute
	// slowDownStep is that of RFC 8628.
	slowDownStep = 5 * time.Second
)

// oidcOptions select a provider and a flow.
type oidcOptions struct {
	Provider string
	Device   bool
	Port     uint16 // of the redirect
}

// loginWithProvider returns a token. api needs no credential.
func loginWithProvider(ctx context.Context, s *command.Shell, api *client.Client, o oidcOptions) (string, error) {
	option, err := findOption(ctx, api, o.Provider)
	if err != nil {
		return "", err
	}
	waiting, cancel := context.WithTimeoutCause(ctx, userTime, fmt.Errorf("the login was not completed within %.0f minutes", userTime.Minutes()))
	defer cancel()
	idToken := strings.TrimSpace(s.Getenv(idTokenVariable))
	switch {
	case o.Device && option.Type.IsCI():
		return "", fmt.Errorf("provider %s is for CI jobs: omit --device", option.Name)
	case o.Device:
		return withDeviceCode(waiting, s, api, option.Name)
	case idToken != "":
	case option.Type == access.GitHub:
		idToken, err = gitHubToken(ctx, s.Getenv, option.Audience)
	case option.Type == access.GitLab:
		err = fmt.Errorf("%s is not set: add id_tokens: {%[1]s: {aud: %q}} to the job", idTokenVariable, option.Audience)
	default:
		return withBrowser(waiting, s, api, o)
	}
	if err != nil {
		return "", err
	}
	response, err := api.Login(ctx, access.LoginRequest{Provider: option.Name, IDToken: idToken})
	return response.Token, err
}

func findOption(ctx context.Context, api *client.Client, name string) (access.LoginOption, error) {
	options, err := api.LoginOptions(ctx)
	if err != nil {
		return access.LoginOption{}, err
	}
	if i := slices.IndexFunc(options, func(o access.LoginOption) bool { return o.Name == name }); i >= 0 {
		return options[i], nil
	}
	if len(options) == 0 {
		return access.LoginOption{}, errors.New("the cluster has no provider: an admin can add one with 'shoal provider create'")
	}
	var names []string
	for _, o := range options {
		names = append(names, o.Name)
	}
	return access.LoginOption{}, command.BadFlag("provider", name, "the cluster has %s", command.QuoteAll(names))
}

func withDeviceCode(ctx context.Context, s *command.Shell, api *client.Client, provider string) (string, error) {
	prompt, err := api.StartLogin(ctx, access.LoginStart{Provider: provider})
	if err != nil {
		return "", err
	}
	fmt.Fprintf(s.Err, "Open this page on any device, and confirm the code %s:\n\n    %s\n\n", prompt.UserCode, prompt.URL)
	for interval := max(prompt.Interval, time.Second); backoff.Pause(ctx, interval) == nil; {
		response, err := api.Login(ctx, access.LoginRequest{Provider: provider, DeviceCode: prompt.DeviceCode})
		if err != nil || response.Token != "" {
			return response.Token, err
		}
		if response.SlowDown {
			interval += slowDownStep
		}
	}
	return "", context.Cause(ctx)
}
