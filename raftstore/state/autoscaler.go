package state

import (
	"iter"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
)

// The kinds of autoscaling, and the feature level that they need.
const (
	KindAutoscaler      Kind = "autoscaler"
	KindScalingDecision Kind = "scalingdecision"
)

// Autoscaler is what the autoscaler of a service must remember across leader changes.
type Autoscaler struct {
	ServiceID string
	swarm.Meta
	// Recommended is a checkpoint of the stabilization windows. Activity is the same
	// for the idle time of external signals, with 1 for active and 0 for idle.
	Recommended []Recommendation     `json:",omitempty"`
	Activity    []Recommendation     `json:",omitempty"`
	Advised     *int                 `json:",omitempty"` // the last advice
	Failure     string               `json:",omitempty"` // of a signal
	Shortfall   *autoscale.Shortfall `json:",omitempty"`
	Notified    time.Time            `json:",omitzero"` // Since of the last shortfall that the webhook accepted
}

// Recommendation is a replica count and the last time that it was recommended.
type Recommendation struct {
	Replicas int
	Until    time.Time
}

// ScalingDecision is one entry of a service's scaling history.
type ScalingDecision struct {
	swarm.Meta
	ServiceID, Service string
	Number             uint64
	Decision           autoscale.Decision
}

// ScalingOverride is what users have asked of a service's autoscaler.
type ScalingOverride struct {
	Paused  bool `json:",omitempty"`
	Stopped bool `json:",omitempty"` // scaled to zero by hand, so it does not wake
	// Hold is the least number of replicas until HoldUntil.
	Hold      int       `json:",omitempty"`
	HoldUntil time.Time `json:",omitzero"`
}

// Kind implements Object.
func (*Autoscaler) Kind() Kind { return KindAutoscaler }

// Key implements Object.
func (a *Autoscaler) Key() string { return a.ServiceID }

func (a *Autoscaler) meta() *swarm.Meta { return &a.Meta }

// Kind implements Object.
func (*ScalingDecision) Kind() Kind { return KindScalingDecision }

// Key implements Object.
func (d *ScalingDecision) Key() string { return RevisionKey(d.ServiceID, d.Number) }

func (d *ScalingDecision) meta() *swarm.Meta { return &d.Meta }

func autoscalerKind() kindSpec[*Autoscaler] {
	return kindSpec[*Autoscaler]{lowDisk: allowCreate}
}

func scalingDecisionKind() kindSpec[*ScalingDecision] {
	return kindSpec[*ScalingDecision]{lowDisk: allowCreate}
}

// Autoscaler returns the record of a service, or nil.
func (v *View) Autoscaler(serviceID string) *Autoscaler {
	return tableGet(v.tables.autoscalers, serviceID)
}

// Autoscalers yields all records.
func (v *View) Autoscalers() iter.Seq[*Autoscaler] { return tablePrefix(v.tables.autoscalers, "") }

// ScalingDecisions yields the history of a service, oldest first. An empty ID selects all services.
func (v *View) ScalingDecisions(serviceID string) iter.Seq[*ScalingDecision] {
	if serviceID != "" {
		serviceID += "/"
	}
	return tablePrefix(v.tables.scalingDecisions, serviceID)
}

// AutoscalePolicy returns the setting, or else the policy in the label. It is nil
// if there is neither, or if an earlier release accepted a label that is invalid.
func (s *Service) AutoscalePolicy() *autoscale.Policy {
	text, labeled := s.Spec.Labels[autoscale.Label]
	if s.Autoscale != nil || !labeled || s.Spec.Mode.Replicated == nil {
		return s.Autoscale
	}
	p, _ := autoscale.Parse(text)
	return p
}

// Replicas returns the replica count of a replicated service, and otherwise 0.
func (s *Service) Replicas() int {
	if m := s.Spec.Mode.Replicated; m != nil && m.Replicas != nil {
		return int(*m.Replicas) //nolint:gosec // the API bounds it
	}
	return 0
}

// SetReplicas changes the replica count without a new revision. s must be a copy.
// It does not change a global service or a job.
func (s *Service) SetReplicas(n int) {
	if m := s.Spec.Mode; m.Global != nil || m.GlobalJob != nil || m.ReplicatedJob != nil {
		return
	}
	s.Spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(n))} //nolint:gosec // not negative
}

// WakesOnConnection reports whether a connection starts the service when it has no replicas.
func (s *Service) WakesOnConnection() bool {
	return s.AutoscalePolicy().Sleeps() && !s.Scaling.Stopped && !s.Stopped
}

// KeepReplicas gives next, the successor of old, the live replica count if a policy
// controls it. Redeploys and rollbacks call it, so that they do not undo scaling.
func (v *View) KeepReplicas(next, old *Service) {
	p := next.AutoscalePolicy()
	if !p.Applies() {
		next.Scaling = ScalingOverride{Paused: p != nil && next.Scaling.Paused}
		return
	}
	n := old.Replicas()
	switch {
	case n > 0 || old.Scaling.Stopped:
	case !SameJSON(p, old.AutoscalePolicy()) && p.Min > 0:
		n = p.Min
	case p.Min == 0 && CompareSpecs(&old.Spec, &next.Spec) == Differs:
		n = 1 // so that a broken spec fails the deploy, and not the next client
	}
	next.SetReplicas(n)
}
