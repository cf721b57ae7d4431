package state

import (
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/core/assignment"
)

// KindVerdict is the kind of Verdict.
const KindVerdict Kind = "verdict"

// BaselineLevel is the feature level from which verdicts have Found and Ports.
const BaselineLevel = 6

// UpdateTrial identifies the version of a service that the leader evaluates.
type UpdateTrial struct {
	// Revision introduced the version, and Previous is the one that it replaced; 0: it is the first.
	Revision uint64
	Previous uint64 `json:",omitempty"`
	// StartedAt changes when a user tries a failed version again.
	StartedAt time.Time
	// Accepted means that a user has resumed the update despite its responses.
	Accepted bool `json:",omitempty"`
}

// Verdict is the result of an UpdateTrial. It is separate from the service, so that it does not conflict with users' updates.
type Verdict struct {
	ServiceID string
	swarm.Meta
	Result   api.Verdict
	Baseline Baseline `json:",omitzero"`
	// Working are the routes on which the last good version has responded, by their Match. They
	// are the next baseline if no task can be asked then. Found are those with a 2xx status.
	Working []string `json:",omitempty"`
	Found   []string `json:",omitempty" level:"6"`
}

// Baseline is how the previous version behaved just before an update.
type Baseline struct {
	// Routes are those on whose path it responded without a server error, by their Match.
	Routes []string `json:",omitempty"`
	// Found are the Routes with a 2xx status.
	Found []string `json:",omitempty" level:"6"`
	// Ports are the targets of published TCP ports on which it listened.
	Ports []uint16 `json:",omitempty" level:"6"`
	// Total are all its requests that proxies remember, and Recent those of usage.RecentWindow.
	Total, Recent RequestCount `json:",omitzero"`
	Stalled       uint64       `json:",omitempty"`
	Crashing      bool         `json:",omitempty"`
}

// RequestCount counts requests. Failures include those that got no response.
type RequestCount struct{ Requests, Failures uint64 }

// Kind implements Object.
func (*Verdict) Kind() Kind { return KindVerdict }

// Key implements Object.
func (r *Verdict) Key() string { return r.ServiceID }

func (r *Verdict) meta() *swarm.Meta { return &r.Meta }

func verdictKind() kindSpec[*Verdict] {
	return kindSpec[*Verdict]{lowDisk: allowCreate}
}

// IsAbout reports whether r is the verdict of a trial. Both may be nil.
func (r *Verdict) IsAbout(t *UpdateTrial) bool {
	return r != nil && t != nil && r.Result.Revision == t.Revision && r.Result.StartedAt.Equal(t.StartedAt)
}

// Verdict returns the stored verdict of a service, which may be about an earlier trial, or nil.
func (v *View) Verdict(serviceID string) *Verdict { return tableGet(v.tables.verdicts, serviceID) }

// Verdicts yields all verdicts by service.
func (v *View) Verdicts() iter.Seq[*Verdict] { return tablePrefix(v.tables.verdicts, "") }

// VerdictOf returns the verdict on the version of s, or on the failed one that a rollback has replaced, or nil.
func (v *View) VerdictOf(s *Service) *api.Verdict {
	switch stored := v.Verdict(s.ID); {
	case stored.IsAbout(s.Trial):
		return &stored.Result
	case s.Trial != nil:
		return &v.NextVerdict(s).Result
	case stored != nil && stored.Result.State == api.VerdictFailed:
		result := stored.Result
		result.RolledBack = true
		return &result
	}
	return nil
}

// NextVerdict returns a copy of the verdict on the trial of s, or a pending one if none is stored.
func (v *View) NextVerdict(s *Service) *Verdict {
	stored := v.Verdict(s.ID)
	if stored.IsAbout(s.Trial) {
		return new(*stored)
	}
	t := s.Trial
	next := &Verdict{ServiceID: s.ID, Result: api.Verdict{Revision: t.Revision, Previous: t.Previous, State: api.VerdictPending, StartedAt: t.StartedAt}}
	if stored != nil {
		next.Working = stored.Working
		next.Found = stored.Found
	}
	if isRetry := stored != nil && stored.Result.Revision == t.Revision; isRetry && !t.Accepted {
		next.Baseline = stored.Baseline
	}
	return next
}

// FailVerdict records why the update of s has failed, unless it has no trial or that has passed.
func (v *View) FailVerdict(s *Service, reason api.VerdictReason, message string, now time.Time) []Change {
	if current := v.VerdictOf(s); !current.Is(api.VerdictPending) && !current.Is(api.VerdictFailed) {
		return nil
	}
	next := v.NextVerdict(s)
	next.Result.State = api.VerdictFailed
	next.Result.Reason = reason
	next.Result.Message = message
	next.Result.Warning = ""
	next.Result.DecidedAt = now
	return []Change{Put(next)}
}

// ComparesResponses reports whether the version of s must respond as well as its predecessor.
func (s *Service) ComparesResponses() bool { return s.Routed() && s.hasPredecessor() }

// ComparesPorts reports whether the version of s must listen on the published ports on which its predecessor did.
func (s *Service) ComparesPorts() bool { return s.hasPredecessor() && len(s.PublishedTargets()) > 0 }

func (s *Service) hasPredecessor() bool {
	return s.Trial != nil && s.Trial.Previous != 0 && !s.Trial.Accepted
}

func (s *Service) ignoresFailures() bool {
	return s.Spec.UpdateConfig != nil && s.Spec.UpdateConfig.FailureAction == swarm.UpdateFailureActionContinue
}

// PublishedTargets returns the container's side of the first published TCP ports, except those that have a route.
func (s *Service) PublishedTargets() (ports []uint16) {
	const maxPorts = 32
	if s.Spec.EndpointSpec == nil {
		return nil
	}
	for _, p := range s.Spec.EndpointSpec.Ports {
		target := uint16(p.TargetPort) //nolint:gosec // admission bounds it
		isRouted := slices.ContainsFunc(s.ActiveRoutes, func(r ingress.Route) bool { return r.Port == target })
		if p.Protocol == swarm.PortConfigProtocolTCP && !isRouted && !slices.Contains(ports, target) && len(ports) < maxPorts {
			ports = append(ports, target)
		}
	}
	return ports
}

// ExpectedPorts returns the published ports on which a task of s must listen before it is ready, by a verdict, which may be nil.
func (s *Service) ExpectedPorts(r *Verdict, t *Task) []uint16 {
	isOfUpdate := s.hasPredecessor() && r.IsAbout(s.Trial) && t.Revision >= s.Trial.Revision
	if !isOfUpdate || s.ignoresFailures() {
		return nil
	}
	if isUndecided := r.Result.Is(api.VerdictPending) || r.Result.Is(api.VerdictFailed); !isUndecided {
		return nil
	}
	return r.Baseline.Ports
}

// Expectation returns what the starting tasks of s must serve by a verdict, which may be nil.
func (s *Service) Expectation(r *Verdict) *assignment.Expectation {
	expected := &assignment.Expectation{}
	isOfVersion := s.Trial != nil && r != nil && r.Result.Revision == s.Trial.Revision // a retry keeps the baseline
	if isOfVersion && s.Trial.Previous != 0 {
		expected.Revision = s.Trial.Revision
	}
	hasPassed := isOfVersion && (r.Result.Is(api.VerdictPassed) || r.Result.Is(api.VerdictRegressed))
	switch {
	case s.Trial == nil && r == nil:
		return nil
	case s.Trial == nil, hasPassed:
		expected.WarmUp = r.Working
	case s.Trial.Previous == 0:
		for _, request := range assignment.RouteRequests(s.ActiveRoutes) {
			expected.WarmUp = append(expected.WarmUp, request.Match)
		}
	case isOfVersion && s.ComparesResponses() && !s.ignoresFailures():
		expected.Matches = r.Baseline.Routes
		expected.Found = r.Baseline.Found
	}
	return expected
}
