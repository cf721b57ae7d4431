package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

type sentKey struct{}

// sent is what a client has sent.
type sent struct {
	header http.Header
	body   any // decoded; nil if there is none
}

// withSent makes what a client has sent available to the checks that all plans pass.
func withSent(r *http.Request) *http.Request {
	if r.Method == http.MethodGet {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), sentKey{}, &sent{header: r.Header}))
}

func sentOf(ctx context.Context) *sent {
	s, _ := ctx.Value(sentKey{}).(*sent)
	return cmp.Or(s, &sent{})
}

// sentStack returns the objects that a request defines. Hooks count as services.
func sentStack(ctx context.Context) (spec stackspec.Spec) {
	switch body := sentOf(ctx).body.(type) {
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
func checkSent(ctx context.Context, v *state.View, errPlan error) error {
	if errPlan == nil {
		return checkClient(v, sentOf(ctx).header)
	}
	// The plan's error may be about the content of a secret that the caller may not use.
	if err := rbac.CheckReferences(v, authz.CallerOf(ctx).Rights, sentStack(ctx)); err != nil {
		return err
	}
	return errPlan
}

// checkClient refuses the write of a shoal command that is older than the cluster. Such a command reads
// an object, drops the fields that it does not know, and writes it back.
func checkClient(v *state.View, header http.Header) error {
	version, isCommand := strings.CutPrefix(header.Get("User-Agent"), "shoal/")
	level, _ := strconv.Atoi(header.Get(api.LevelHeader)) // 0 for the versions that send none
	if strings.HasPrefix(version, "1.2.") {               // it sends none on Docker's routes
		level = api.OldestLevel
	}
	if !isCommand || !v.HasLevel(level+1) {
		return nil
	}
	return apierr.Precondition("shoal %.40s is older than the cluster, and could remove settings that it does not know: upgrade the client to %s or later",
		version, cmp.Or(v.Cluster().FeatureVersion, "the version of the managers"))
}
