package registrylogin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/core/noderpc"
	"shoal/internal/text/plain"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

const (
	// renewEvery is below the rest of a token's life at which programs stop returning it from their cache.
	// It is also how often a failing login is tried, which is too rare to lock an account.
	renewEvery = 5 * time.Minute
	checkEvery = time.Hour

	maxErrorBytes = 300
)

// Renewer is the controller that renews and checks the logins. A new leader starts with all of them.
type Renewer struct {
	Store controller.Store
	Registries
}

// Run is a controller.
func (r Renewer) Run(ctx context.Context) error {
	due := map[string]time.Time{} // by registry
	return controller.Loop(ctx, r.Store, controller.Every(time.Second), func(ctx context.Context) (next time.Time, _ error) {
		v := r.Store.View()
		maps.DeleteFunc(due, func(host string, _ time.Time) bool { return v.RegistryLogin(host) == nil })
		var logins []*state.RegistryLogin
		for login := range v.RegistryLogins() {
			if latest := time.Now().Add(periodOf(login)); due[login.Key()].After(latest) { // it has failed, or has got a program
				due[login.Key()] = latest
			}
			if !time.Now().Before(due[login.Key()]) {
				logins = append(logins, login)
				due[login.Key()] = time.Now().Add(periodOf(login))
			}
			next = controller.Earlier(next, due[login.Key()])
		}
		return next, noderpc.Fanout[*state.RegistryLogin]{Nodes: logins}.Run(ctx, r.renew)
	})
}

// RenewAll checks all logins now.
func (r Renewer) RenewAll(ctx context.Context) error {
	return noderpc.Fanout[*state.RegistryLogin]{Nodes: slices.Collect(r.Store.View().RegistryLogins())}.Run(ctx, r.renew)
}

func periodOf(login *state.RegistryLogin) time.Duration {
	if login.Spec.Program != "" || login.Failure.Error != "" {
		return renewEvery
	}
	return checkEvery
}

func (r Renewer) renew(ctx context.Context, login *state.RegistryLogin) error {
	renewed := *login
	auth, err := r.current(ctx, login)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	renewed.Auth = auth
	renewed.Failure = failureOf(err, login.Failure)
	if renewed.Auth == login.Auth && renewed.Failure == login.Failure {
		return nil
	}
	return r.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if stored := v.RegistryLogin(login.Key()); stored == nil || stored.Version != login.Version {
			return nil, nil // an admin has replaced it meanwhile
		}
		return []state.Change{state.Put(&renewed)}, nil
	})
}

// current returns the credentials to keep, also with an error. New ones are taken unless the registry
// rejects them, because the former ones may expire before it responds again.
func (r Renewer) current(ctx context.Context, login *state.RegistryLogin) (auth string, _ error) {
	credentials, err := registry.DecodeAuthConfig(login.Auth)
	if login.Spec.Program != "" {
		*credentials, err = runProgram(ctx, login.Spec)
	}
	if err != nil {
		return login.Auth, err
	}
	errCheck := r.check(ctx, login.Spec.Registry, *credentials)
	if errdefs.IsUnauthorized(errCheck) {
		return login.Auth, errCheck
	}
	if auth, err = registry.EncodeAuthConfig(*credentials); err != nil {
		return login.Auth, err
	}
	return auth, errCheck
}

func failureOf(err error, earlier imagespec.LoginFailure) imagespec.LoginFailure {
	if err == nil {
		return imagespec.LoginFailure{}
	}
	failure := imagespec.LoginFailure{Error: plain.Line(err.Error(), maxErrorBytes), Since: earlier.Since, Refused: errdefs.IsUnauthorized(err)}
	if earlier.Refused && !failure.Refused {
		return earlier // an outage does not show that the credentials work again
	}
	if failure.Since.IsZero() {
		failure.Since = time.Now().UTC()
	}
	return failure
}
