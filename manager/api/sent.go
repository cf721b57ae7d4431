package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/manager/authz"
	"shoal/manager/internal/rules/oldclient"
	"shoal/manager/rbac"
	"shoal/raftstore/state"
)

type sentKey struct{}

// withSent makes what a client has sent available to the checks that all plans pass.
func withSent(r *http.Request) *http.Request {
	if r.Method == http.MethodGet {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), sentKey{}, &oldclient.Request{Header: r.Header}))
}

func sentOf(ctx context.Context) *oldclient.Request {
	sent, _ := ctx.Value(sentKey{}).(*oldclient.Request)
	return cmp.Or(sent, &oldclient.Request{})
}

// sentStack returns the objects that a request defines. Hooks count as services.
func sentStack(ctx context.Context) (spec stackspec.Spec) {
	switch body := sentOf(ctx).Body.(type) {
	case *wireSpec:
		spec.Services = []stackspec.Service{stackspec.Service(*body)}
	case *stackspec.Deploy:
		spec = body.Spec
	case *appspec.Deploy:
		spec = body.Content.Spec
		for _, hook := range body.Content.Hooks {
			spec.Services = append(slices.Clip(spec.Services), hook.Service)
		}
	}
	return spec
}

// checkSent returns the error of a request, given the result of its plan.
func checkSent(ctx context.Context, v *state.View, changes []state.Change, errPlan error) error {
	if errPlan == nil {
		return oldclient.Check(v, *sentOf(ctx), changes)
	}
	// The plan's error may be about the content of a secret that the caller may not use.
	if err := rbac.CheckReferences(v, authz.CallerOf(ctx).Rights, sentStack(ctx)); err != nil {
		return err
	}
	return errPlan
}
