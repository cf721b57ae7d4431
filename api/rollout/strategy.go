// Package rollout declares canary and blue-green updates: their settings, their parser and their status.
package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"shoal/api/ingress"
)

// Strategy is a setting of a service. At most one field is set; with none, updates are rolling.
type Strategy struct {
	Canary    *Canary    `json:",omitempty"`
	BlueGreen *BlueGreen `json:",omitempty"`
}

// Canary gives a new revision a growing share of the traffic. Fields that are not set take the defaults.
type Canary struct {
	Steps []Step
	// Hold is the least time at each weight.
	Hold time.Duration `json:",omitempty"`
	// MaxErrors is the share of requests that may fail.
	MaxErrors *Percent `json:",omitempty"`
	// MaxP95 limits the time to the response header. By default it follows from the old revision's.
	MaxP95 time.Duration `json:",omitempty"`
	// MinRequests must reach the new revision at each weight. The default is 0 for a service without routes.
	MinRequests *uint64 `json:",omitempty"`
}

// BlueGreen starts a full set of new tasks, and switches all traffic at once.
type BlueGreen struct {
	Promote Promotion // always in JSON, where an empty object counts as absent
	// Retain is how long the old tasks run after the switch.
	Retain *time.Duration `json:",omitempty"`
	// Preview is a host name with the routes of the service's first host, which leads to the new tasks before the switch.
	Preview string `json:",omitempty"`
}

// The defaults.
const (
	DefaultHold                = time.Minute
	DefaultMaxErrors   Percent = 1
	DefaultMinRequests         = 200
	DefaultRetain              = 10 * time.Minute
)

const maxDuration = 7 * 24 * time.Hour

// Step is the percentage of the traffic that goes to the new revision, or Manual.
type Step int

// Manual waits for promotion at the weight of the step before it.
const Manual Step = -1

func (s Step) String() string {
	if s == Manual {
		return "manual"
	}
	return strconv.Itoa(int(s)) + "%"
}

// Percent is a number from 0 to 100.
type Percent float64

func (p Percent) String() string { return strconv.FormatFloat(float64(p), 'f', -1, 64) + "%" }

// Promotion says who switches the traffic of a blue-green update.
type Promotion string

// The promotions. The empty one is automatic.
const (
	PromoteAuto   Promotion = "auto"
	PromoteManual Promotion = "manual"
)

// IsZero reports whether s, which may be nil, asks for rolling updates.
func (s *Strategy) IsZero() bool { return s == nil || *s == Strategy{} }

// Name is "canary" or "blue-green".
func (s *Strategy) Name() string {
	if s.Canary != nil {
		return "canary"
	}
	return "blue-green"
}

// WithDefaults returns a copy of s in which every default is set. routed says whether the service has routes.
func (s *Strategy) WithDefaults(routed bool) Strategy {
	if s.Canary == nil {
		b := *s.BlueGreen
		b.Promote, b.Retain = cmp.Or(b.Promote, PromoteAuto), cmp.Or(b.Retain, new(DefaultRetain))
		return Strategy{BlueGreen: &b}
	}
	c, minRequests := *s.Canary, uint64(0)
	if routed {
		minRequests = DefaultMinRequests
	}
	c.Hold, c.MaxErrors = cmp.Or(c.Hold, DefaultHold), cmp.Or(c.MaxErrors, new(DefaultMaxErrors))
	c.MinRequests = cmp.Or(c.MinRequests, &minRequests)
	return Strategy{Canary: &c}
}

// Field is the path in a service spec of the field that is set.
func (s *Strategy) Field() string {
	if s.Canary != nil {
		return "Strategy.Canary"
	}
	return "Strategy.BlueGreen"
}

// Validate checks s, which may be nil.
func (s *Strategy) Validate() error {
	switch {
	case s.IsZero():
		return nil
	case s.Canary == nil:
		return s.BlueGreen.Validate()
	case s.BlueGreen == nil:
		return s.Canary.Validate()
	}
	return errors.New("canary and blue-green exclude each other: remove one")
}

// OptionError is a fault in one option of a strategy.
type OptionError struct {
	Option string
	Err    error
}

func (e *OptionError) Error() string { return e.Option + ": " + e.Err.Error() }

func (e *OptionError) Unwrap() error { return e.Err }

func invalid(option, format string, args ...any) error {
	return &OptionError{Option: option, Err: fmt.Errorf(format, args...)}
}

// Validate returns an [*OptionError] for the first invalid option.
func (c *Canary) Validate() error {
	var weight Step
	for i, step := range c.Steps {
		switch {
		case step == Manual && i > 0 && c.Steps[i-1] == Manual:
			return invalid("steps", "manual follows manual: remove one")
		case step == Manual:
		case step < 1 || step > 100:
			return invalid("steps", "%s is out of range: use 1%% to 100%%, or manual", step)
		case step <= weight:
			return invalid("steps", "%s follows %s: the weights must increase", step, weight)
		default:
			weight = step
		}
	}
	switch {
	case weight == 0:
		return invalid("steps", "give at least one weight, such as 5%%")
	case c.Hold != 0 && c.Hold < time.Second || c.Hold > maxDuration:
		return invalid("hold", "use 1s to 168h")
	case c.MaxErrors != nil && (*c.MaxErrors < 0 || *c.MaxErrors > 100):
		return invalid("max_errors", "use 0%% to 100%%")
	case c.MaxP95 != 0 && c.MaxP95 < time.Millisecond || c.MaxP95 > time.Minute:
		return invalid("max_p95", "use 1ms to 1m")
	}
	return nil
}

// Validate returns an [*OptionError] for the first invalid option.
func (b *BlueGreen) Validate() error {
	switch {
	case b.Promote != "" && b.Promote != PromoteAuto && b.Promote != PromoteManual:
		return invalid("promote", "use auto or manual")
	case b.Retain != nil && (*b.Retain < 0 || *b.Retain > maxDuration):
		return invalid("retain", "use 0s to 168h")
	case b.Preview == ingress.AnyHost:
		return invalid("preview", "* would match all other hosts: use a host name")
	case b.Preview == "":
		return nil
	}
	if _, err := (ingress.Route{Host: b.Preview, Port: 1, TLS: ingress.TLSOff}).Canonical(); err != nil {
		return invalid("preview", "%w", err)
	}
	return nil
}
