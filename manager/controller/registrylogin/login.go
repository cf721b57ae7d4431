// Package registrylogin stores the cluster's registry logins, renews those that come from a
// program, and checks that registries still accept them. It owns state.RegistryLogin.
package registrylogin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	maxLogins = 100
	// checkTimeout covers the TLS handshakes with a registry and its token server, and one lost packet each.
	checkTimeout = 15 * time.Second
)

// Registries reaches registries through an engine, which has their certificates and proxies.
type Registries struct {
	// Login returns errdefs.ErrUnauthenticated if the registry rejects the credentials.
	Login   func(ctx context.Context, credentials registry.AuthConfig) error
	Inspect func(ctx context.Context, image, auth string) (registry.DistributionInspect, error)
}

// Prepare returns the login that a request would store, once its registry has accepted it.
func (r Registries) Prepare(ctx context.Context, v *state.View, request imagespec.LoginRequest) (*state.RegistryLogin, error) {
	login := &state.RegistryLogin{Spec: request.LoginSpec}
	if old := v.RegistryLogin(request.Registry); old != nil && len(request.Stacks) == 0 {
		login.Spec.Stacks = old.Spec.Stacks // a new password must not widen the login
	}
	credentials := registry.AuthConfig{ServerAddress: imagespec.ServerAddress(request.Registry), Username: request.Username, Password: request.Password}
	var err error
	if request.Program != "" {
		credentials, err = runProgram(ctx, login.Spec)
	}
	if err == nil {
		err = r.check(ctx, login.Spec.Registry, credentials)
	}
	if err != nil {
		return nil, apierr.Invalid("%v; no login was stored", err)
	}
	if login.Auth, err = registry.EncodeAuthConfig(credentials); err != nil {
		return nil, err
	}
	return login, r.checkServices(ctx, v, login)
}

func (r Registries) check(ctx context.Context, host string, credentials registry.AuthConfig) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	err := r.Login(ctx, credentials)
	switch {
	case err == nil:
		return nil
	case errdefs.IsUnauthorized(err):
		return errdefs.ErrUnauthenticated.WithMessage("registry " + host + " rejected the user name or the password")
	case ctx.Err() != nil:
		return fmt.Errorf("registry %s did not respond within %s", host, checkTimeout)
	}
	return fmt.Errorf("cannot log in to registry %s: %w", host, err)
}

// checkServices refuses a login that would take a service's access to its image away,
// because it replaces the credentials of another account.
func (r Registries) checkServices(ctx context.Context, v *state.View, login *state.RegistryLogin) error {
	imageOf := func(s *state.Service) string { return query.Deref(s.Spec.TaskTemplate.ContainerSpec).Image }
	var affected []*state.Service
	for s := range v.Services() {
		isCovered := imagespec.RegistryOf(imageOf(s)) == login.Spec.Registry && login.Spec.Covers(s.Spec.Labels[stackspec.Label])
		isListed := slices.ContainsFunc(affected, func(other *state.Service) bool { return pin.SameRepository(imageOf(other), imageOf(s)) })
		if isCovered && s.RegistryAuth != "" && !isListed {
			affected = append(affected, s)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	const atOnce = 8
	return noderpc.Fanout[*state.Service]{Nodes: affected, AtOnce: atOnce}.Run(ctx, func(ctx context.Context, s *state.Service) error {
		_, errNew := r.Inspect(ctx, imageOf(s), login.Auth)
		if errNew == nil {
			return nil
		}
		if _, errOwn := r.Inspect(ctx, imageOf(s), s.RegistryAuth); errOwn == nil {
			return apierr.Invalid("this account cannot pull the image of service %s, and would replace that service's own credentials: "+
				"give the account access, or limit the login to other stacks with --stack", s.Spec.Name)
		}
		return nil
	})
}

// PlanPut stores a login.
func PlanPut(v *state.View, login *state.RegistryLogin) ([]state.Change, error) {
	stored := *login
	if old := v.RegistryLogin(login.Key()); old != nil {
		stored.Meta = old.Meta
	} else if len(List(v)) >= maxLogins {
		return nil, apierr.Precondition("the cluster has %d registry logins, which is the limit: remove one with 'shoal registry logout'", maxLogins)
	}
	return []state.Change{state.Put(&stored)}, nil
}

// PlanRemoval removes the login for a registry.
func PlanRemoval(v *state.View, host string) ([]state.Change, error) {
	if v.RegistryLogin(host) == nil {
		return nil, apierr.NotFound("login for registry", host)
	}
	return []state.Change{state.Delete(state.KindRegistryLogin, host)}, nil
}

// List returns all logins without their passwords.
func List(v *state.View) []imagespec.Login {
	logins := []imagespec.Login{}
	for l := range v.RegistryLogins() {
		logins = append(logins, imagespec.Login{LoginSpec: l.Spec, Failure: l.Failure})
	}
	return logins
}
