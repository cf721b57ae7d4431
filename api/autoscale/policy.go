// Package autoscale declares autoscaling policies, their text form and their status.
// The flag --autoscale, the compose key x-autoscale and the label [Label] all go
// through [FromPairs].
package autoscale

import (
	"cmp"
	"reflect"
	"slices"
	"time"
)

// Label is the service label that holds a policy in its text form.
const Label = "shoal.autoscale"

// Policy says how many replicas a service should have. The largest count that any
// signal proposes wins. In a service update, the zero Policy removes the policy.
type Policy struct {
	Min int // 0 lets the service sleep
	Max int

	CPU    Target `json:",omitzero"` // Value is in billionths of a CPU
	Memory Target `json:",omitzero"` // Value is in bytes
	// Connections is the target of open connections per replica, and ConnectionRate
	// that of new connections per second and replica.
	Connections    float64    `json:",omitempty"`
	ConnectionRate float64    `json:",omitempty"`
	External       []External `json:",omitempty"`
	Schedule       []Window   `json:",omitempty"`

	// RPS is the target of requests per second and replica through the service's routes, and InFlight that of
	// unfinished requests per replica. A 95th percentile of their latency above P95 adds replicas.
	RPS      float64       `json:",omitempty"`
	InFlight float64       `json:",omitempty"`
	P95      time.Duration `json:",omitempty"`

	Up   Behavior `json:",omitzero"`
	Down Behavior `json:",omitzero"`
	// Warmup is how long a new task's CPU usage is ignored. Default: 10 s.
	Warmup *time.Duration `json:",omitempty"`
	// Idle is how long a service with Min 0 must be unused before it sleeps. Default: 5 min.
	Idle time.Duration `json:",omitempty"`
	// Fallback is the least number of replicas while an external signal has failed
	// FallbackAfter times in a row. FallbackAfter defaults to 3.
	Fallback      int  `json:",omitempty"`
	FallbackAfter int  `json:",omitempty"`
	Mode          Mode `json:",omitempty"`
	// Webhook receives a [Notification] when replicas do not fit into the cluster.
	Webhook Endpoint `json:",omitzero"`
}

// Target is the average usage per replica to aim for. Only one field is set.
type Target struct {
	// Percent is relative to the reservation, else the limit, else one CPU.
	Percent int   `json:",omitempty"`
	Value   int64 `json:",omitempty"`
}

// Endpoint is an HTTP URL that the leader calls.
type Endpoint struct {
	URL string
	// Secret names a secret with "user:password" or a bearer token.
	Secret string `json:",omitempty"`
}

// External is a number that the leader fetches.
type External struct {
	Kind Source
	Endpoint
	Query string `json:",omitempty"` // PromQL
	Field string `json:",omitempty"` // dotted path in a JSON response; empty: the whole response
	// PerReplica divides a total, such as a queue length, among the replicas. Target
	// is for a value that falls as replicas are added, such as a latency. One is set.
	PerReplica float64 `json:",omitempty"`
	Target     float64 `json:",omitempty"`
}

// Source is a kind of signal.
type Source string

// The sources.
const (
	CPU            Source = "cpu"
	Memory         Source = "memory"
	Connections    Source = "connections"
	ConnectionRate Source = "connection-rate"
	RPS            Source = "rps"
	InFlight       Source = "inflight"
	P95            Source = "p95"
	Prometheus     Source = "prometheus"
	HTTP           Source = "http"
)

// Mode says whether decisions are applied. Empty means On.
type Mode string

// The modes.
const (
	On     Mode = "on"
	Advise Mode = "advise" // decisions are only recorded
	Off    Mode = "off"
)

// Behavior limits scaling in one direction, as in Kubernetes' HorizontalPodAutoscaler.
type Behavior struct {
	// Window is the stabilization window. Default: none up, 5 min down.
	Window *time.Duration `json:",omitempty"`
	// Tolerance is the relative deviation from a target that is ignored. Default: 0.1.
	Tolerance *float64 `json:",omitempty"`
	// Replicas and Percent limit the change within Period. If neither is set, a service
	// may grow by 4 replicas or 100 %, and shrink by 100 %. Period defaults to 15 s.
	Replicas int           `json:",omitempty"`
	Percent  int           `json:",omitempty"`
	Period   time.Duration `json:",omitempty"`
	Select   Selection     `json:",omitempty"`
}

// Selection chooses between the two rate limits. Empty means SelectMax.
type Selection string

// The selections.
const (
	SelectMax      Selection = "max" // the limit that allows the larger change
	SelectMin      Selection = "min"
	SelectDisabled Selection = "disabled" // never scale in this direction
)

// IsZero reports whether p is nil or empty.
func (p *Policy) IsZero() bool { return p == nil || reflect.ValueOf(*p).IsZero() }

// Applies reports whether p, which may be nil, controls the replica count.
func (p *Policy) Applies() bool { return p != nil && cmp.Or(p.Mode, On) == On }

// Sleeps reports whether p, which may be nil, scales an idle service to zero.
func (p *Policy) Sleeps() bool { return p.Applies() && p.Min == 0 }

// Metered reports whether p, which may be nil, needs connection counts.
func (p *Policy) Metered() bool {
	return p != nil && p.Mode != Off && (p.Min == 0 || p.Connections > 0 || p.ConnectionRate > 0)
}

// Secrets returns the names of the secrets that p, which may be nil, uses.
func (p *Policy) Secrets() []string {
	if p == nil {
		return nil
	}
	names := []string{p.Webhook.Secret}
	for _, e := range p.External {
		names = append(names, e.Secret)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// RequestSignal returns the first signal of p that needs a route, or "".
func (p *Policy) RequestSignal() Source {
	switch {
	case p.RPS != 0:
		return RPS
	case p.InFlight != 0:
		return InFlight
	case p.P95 != 0:
		return P95
	}
	return ""
}

// hasSignal leaves out P95, which is valid only with another signal.
func (p *Policy) hasSignal() bool {
	return p.CPU != Target{} || p.Memory != Target{} || p.Connections != 0 || p.ConnectionRate != 0 || len(p.External) > 0 ||
		p.RPS != 0 || p.InFlight != 0
}

// WithDefaults returns p with every optional value set.
func (p *Policy) WithDefaults() *Policy {
	d := *p
	if !p.hasSignal() && len(p.Schedule) == 0 && p.Min > 0 {
		d.CPU.Percent = 80
	}
	d.Up = p.Up.withDefaults(0, 4)
	d.Down = p.Down.withDefaults(5*time.Minute, 0)
	d.Warmup = cmp.Or(p.Warmup, new(10*time.Second))
	d.Idle = cmp.Or(p.Idle, 5*time.Minute)
	d.FallbackAfter = cmp.Or(p.FallbackAfter, 3)
	d.Mode = cmp.Or(p.Mode, On)
	return &d
}

func (b Behavior) withDefaults(window time.Duration, replicas int) Behavior {
	b.Window, b.Tolerance = cmp.Or(b.Window, &window), cmp.Or(b.Tolerance, new(0.1))
	b.Period, b.Select = cmp.Or(b.Period, 15*time.Second), cmp.Or(b.Select, SelectMax)
	if b.Replicas == 0 && b.Percent == 0 {
		b.Replicas, b.Percent = replicas, 100
	}
	return b
}

// Range returns the bounds of the replica count at a time. Where time windows overlap,
// the highest minimum applies, and it overrides a lower maximum.
func (p *Policy) Range(now time.Time) (low, high int) {
	low, high = p.Min, p.Max
	for _, w := range p.Schedule {
		if w.Contains(now) {
			low, high = max(low, w.Min), min(high, cmp.Or(w.Max, high))
		}
	}
	return low, max(low, high)
}
