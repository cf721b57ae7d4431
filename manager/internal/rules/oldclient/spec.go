package oldclient

import (
	"slices"

	"shoal/api"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// specs has the part of one object that clients replace as a whole. Only the cluster writes the rest.
type specs struct {
	Service   *api.ServiceSpec
	Stack     *stackspec.Spec
	Claim     *volumespec.Claim
	Class     *volumespec.Class
	Routing   *ingress.Settings
	GitSource *gitspec.Spec
}

// specsOf returns the specs before and after c, which is one of changes. before is zero unless c replaces a spec.
func specsOf(v *state.View, c state.Change, changes []state.Change) (before, after specs) {
	switch next := c.Object().(type) {
	case nil:
		return before, after
	case *state.StackRevision: // its services and claims have their own changes
		if current := v.StackRevision(next.Stack, query.Deref(v.Stack(next.Stack)).Revision); current != nil && next.Number > current.Number {
			return withoutObjects(current.Spec), withoutObjects(next.Spec)
		}
	case *state.ReleaseContent: // the controller deploys it later
		release := query.Deref(v.Release(next.Release))
		deployed, _ := release.Deployed()
		if current := v.ReleaseContent(next.Release, deployed.Number); current != nil {
			return specs{Stack: &current.Content.Spec}, specs{Stack: &next.Content.Spec}
		}
	}
	if after = specOf(v, c.Object(), changes); after == (specs{}) { // most changes have no settings
		return before, after
	}
	return specOf(v, v.Object(c.Kind(), c.Key()), nil), after
}

func withoutObjects(spec stackspec.Spec) specs {
	spec.Services = nil
	spec.Claims = nil
	return specs{Stack: &spec}
}

func specOf(v *state.View, object state.Object, changes []state.Change) specs {
	switch o := object.(type) {
	case *state.Service:
		return specs{Service: &api.ServiceSpec{Run: runOf(v, o, changes), Settings: o.Settings()}}
	case *state.VolumeClaim:
		return specs{Claim: &o.Spec}
	case *state.VolumeClass:
		return specs{Class: &o.Spec}
	case *state.Cluster:
		return specs{Routing: &o.Routing}
	case *state.GitSource:
		return specs{GitSource: &o.Spec}
	}
	return specs{}
}

func runOf(v *state.View, s *state.Service, changes []state.Change) *runspec.Spec {
	for _, c := range slices.Backward(changes) {
		if r, isRevision := c.Object().(*state.Revision); isRevision && r.ServiceID == s.ID && r.Number == s.Revision {
			return r.Run
		}
	}
	return v.RunOf(s)
}
