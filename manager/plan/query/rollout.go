package query

import (
	"fmt"
	"slices"
	"time"

	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// DeployDeadline returns when a deploy that began at since times out; zero: not now. Its time starts
// again with each step of a canary or blue-green update, and runs only while tasks are starting.
func DeployDeadline(v *state.View, stack string, since, deadline time.Time) time.Time {
	if deadline.IsZero() {
		return deadline
	}
	var extension time.Duration
	for s := range v.ServicesOfStack(stack) {
		switch r := s.Rollout; {
		case r == nil:
		case r.NeedsPromotion() || r.Phase == rollout.Holding:
			return time.Time{}
		default:
			extension = max(extension, r.Since.Sub(since))
		}
	}
	return SnapshotDeadline(v, stack, since, deadline.Add(extension))
}

// rolloutProgress describes a pending update. tasks says how far its new tasks have come.
func rolloutProgress(s *state.Service, tasks string) string {
	switch r := s.Rollout; {
	case r.NeedsPromotion():
		return fmt.Sprintf(`%s; run "shoal service promote %s" or "shoal service abort %[2]s"`, r, s.Spec.Name)
	case r.Phase == rollout.Starting:
		return fmt.Sprintf("%s: %s", r, tasks)
	default:
		return r.String()
	}
}

// withPreview adds copies of the routes of the first host, with their restrictions, for the preview host of s.
func withPreview(v *state.View, s *state.Service, routes []ingress.Route) ([]ingress.Route, error) {
	host := Deref(v.UpdateStrategy(s).BlueGreen).Preview
	first := slices.IndexFunc(routes, func(r ingress.Route) bool { return r.Port != 0 })
	if host == "" || first < 0 {
		return routes, nil
	}
	for _, r := range routes {
		if r.Host != routes[first].Host {
			continue
		}
		r.Host, r.Preview = host, true
		if _, err := OwnCertificate(v, r); err != nil {
			r.TLSSecret, r.KeySecret = "", ""
		}
		preview, err := r.Canonical()
		if err != nil {
			return routes, apierr.Invalid("invalid preview: %v", err)
		}
		routes = append(routes, preview)
	}
	return routes, nil
}
