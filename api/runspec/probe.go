package runspec

import (
	"cmp"
	"slices"
	"time"
)

// Probes are checks that the worker runs against a container, as the kubelet does.
type Probes struct {
	// Startup delays the other probes until it succeeds. Its failure fails the task.
	Startup *Probe `json:",omitempty"`
	// Readiness decides whether the task receives traffic. It never stops the task.
	Readiness *Probe `json:",omitempty"`
	// Liveness fails the task.
	Liveness *Probe `json:",omitempty"`
}

// Probe is one periodic check. Exactly one of HTTP, TCP, GRPC and Exec is set.
type Probe struct {
	HTTP *HTTPProbe `json:",omitempty"`
	TCP  *TCPProbe  `json:",omitempty"`
	GRPC *GRPCProbe `json:",omitempty"`
	Exec []string   `json:",omitempty"`

	// Durations are in nanoseconds. See [Probe.WithDefaults] for zero values.
	InitialDelay     time.Duration `json:",omitempty"`
	Period           time.Duration `json:",omitempty"`
	Timeout          time.Duration `json:",omitempty"`
	SuccessThreshold int           `json:",omitempty"`
	FailureThreshold int           `json:",omitempty"`
}

// WithDefaults returns p with Kubernetes' defaults in place of zero values.
func (p Probe) WithDefaults() Probe {
	p.Period, p.Timeout = cmp.Or(p.Period, 10*time.Second), cmp.Or(p.Timeout, time.Second)
	p.SuccessThreshold, p.FailureThreshold = cmp.Or(p.SuccessThreshold, 1), cmp.Or(p.FailureThreshold, 3)
	return p
}

// HTTPProbe succeeds if a GET request returns a status from 200 to 399.
type HTTPProbe struct {
	Port    uint16
	Path    string   `json:",omitempty"`
	TLS     bool     `json:",omitempty"` // the certificate is not verified
	Headers []Header `json:",omitempty"`
}

// Header is an HTTP request header.
type Header struct{ Name, Value string }

// TCPProbe succeeds if the port accepts a connection.
type TCPProbe struct{ Port uint16 }

// GRPCProbe succeeds if grpc.health.v1.Health/Check returns SERVING.
type GRPCProbe struct {
	Port    uint16
	Service string `json:",omitempty"`
}

// HasReadinessProbe reports whether any container has one. s may be nil.
func (s *Spec) HasReadinessProbe() bool {
	if s == nil {
		return false
	}
	has := func(p *Probes) bool { return p != nil && p.Readiness != nil }
	return has(s.Probes) || slices.ContainsFunc(s.Sidecars, func(c Container) bool { return has(c.Probes) })
}
