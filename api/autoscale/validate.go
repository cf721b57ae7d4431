package autoscale

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"time"

	"shoal/internal/text/timeutil"
)

// Limits of a policy.
const (
	MaxReplicas = 100_000
	MaxWindow   = time.Hour        // of stabilization and warm-up
	MaxPeriod   = 30 * time.Minute // of rate limits
	MaxIdle     = 24 * time.Hour
	MaxExternal = 8
	MaxSchedule = 32
	MaxText     = 4096 // bytes of a URL or query
)

// Error is a fault in one key of a policy.
type Error struct {
	Key, Problem string
	// Position is that of the pair at fault in the input of [FromPairs], from 1. It is 0 for a missing key.
	Position int

	item int // the signal or time window that has the key, from 1; 0 for a key of the policy
}

func (e *Error) Error() string { return e.Key + ": " + e.Problem }

func invalid(key, format string, args ...any) error {
	return &Error{Key: key, Problem: fmt.Sprintf(format, args...)}
}

// inItem records that err, which may be nil, is about a signal or time window.
func inItem(item int, err error) error {
	if fault, ok := errors.AsType[*Error](err); ok {
		fault.item = item
	}
	return err
}

// Validate returns an [*Error] for the first fault. It names keys of the text form.
func (p *Policy) Validate() error {
	errs := []error{
		p.validateRange(), p.CPU.validate("cpu"), p.Memory.validate("memory"),
		positive("connections", p.Connections), positive("connection-rate", p.ConnectionRate),
		positive("rps", p.RPS), positive("inflight", p.InFlight),
		p.Up.validate("up"), p.Down.validate("down"), p.validateOptions(),
	}
	for i, e := range p.External {
		errs = append(errs, inItem(i+1, e.validate()))
	}
	for i, w := range p.Schedule {
		errs = append(errs, inItem(i+1, w.validate(p)))
	}
	if p.Webhook != (Endpoint{}) {
		errs = append(errs, p.Webhook.validate("webhook"))
	}
	return cmp.Or(errs...)
}

func (p *Policy) validateRange() error {
	switch {
	case p.Max == 0:
		return invalid("max", "is required and must be at least 1, as in cpu=70%%,min=2,max=10")
	case p.Max < 0 || p.Max > MaxReplicas:
		return invalid("max", "%d must be between 1 and %d", p.Max, MaxReplicas)
	case p.Min < 0:
		return invalid("min", "%d must not be negative", p.Min)
	case p.Min > p.Max:
		return invalid("min", "%d is above max (%d): lower min or raise max", p.Min, p.Max)
	case p.Idle != 0 && p.Min > 0:
		return invalid("idle", "only applies to a service that can scale to zero: add min=0")
	case p.Fallback < 0 || p.Fallback > p.Max:
		return invalid("fallback", "%d must be between 1 and max (%d)", p.Fallback, p.Max)
	}
	return nil
}

func (p *Policy) validateOptions() error {
	switch {
	case p.Idle < 0 || p.Idle > MaxIdle || p.Idle != 0 && p.Idle < time.Second:
		return invalid("idle", "%s must be between 1s and %s", p.Idle, timeutil.FormatDuration(MaxIdle))
	case p.P95 != 0 && (p.P95 < time.Millisecond || p.P95 > 30*time.Second):
		return invalid("p95", "%s must be between 1ms and 30s", p.P95)
	case p.P95 != 0 && !p.hasSignal():
		return invalid("p95", "only adds replicas: add a signal that also removes them, such as rps=50 or cpu=70%%")
	case p.Fallback > 0 && len(p.External) == 0:
		return invalid("fallback", "only applies to prometheus and http signals: add one, or remove fallback")
	case p.FallbackAfter < 0 || p.FallbackAfter > 0 && p.Fallback == 0:
		return invalid("fallback-after", "must be a positive number of failures, and needs fallback=REPLICAS")
	case !slices.Contains([]Mode{"", On, Advise, Off}, p.Mode):
		return invalid("mode", "unknown mode %q: use on, advise or off", p.Mode)
	case len(p.External) > MaxExternal:
		return invalid(string(p.External[MaxExternal].Kind), "a policy can have at most %d prometheus and http signals", MaxExternal)
	case len(p.Schedule) > MaxSchedule:
		return invalid("schedule", "a policy can have at most %d time windows", MaxSchedule)
	}
	return upTo("warmup", p.Warmup, MaxWindow)
}

func (t Target) validate(key string) error {
	if t.Percent < 0 || t.Percent > 100_000 || t.Value < 0 || t.Percent != 0 && t.Value != 0 {
		return invalid(key, "must be either a percentage up to 100000%% or a positive amount")
	}
	return nil
}

func (b Behavior) validate(direction string) error {
	switch t := b.Tolerance; {
	case t != nil && !(*t >= 0 && *t < 1):
		return invalid(direction+"-tolerance", "must be at least 0%% and below 100%%")
	case b.Replicas < 0 || b.Replicas > MaxReplicas:
		return invalid(direction+"-replicas", "%d must be between 1 and %d", b.Replicas, MaxReplicas)
	case b.Percent < 0 || b.Percent > 100_000 || direction == "down" && b.Percent > 100:
		return invalid(direction+"-percent", "%d is out of range: use a percentage such as 50", b.Percent)
	case !slices.Contains([]Selection{"", SelectMax, SelectMin, SelectDisabled}, b.Select):
		return invalid(direction+"-select", "unknown value %q: use max, min or disabled", b.Select)
	}
	return cmp.Or(upTo(direction+"-window", b.Window, MaxWindow), upTo(direction+"-every", &b.Period, MaxPeriod))
}

func (e External) validate() error {
	key := string(e.Kind)
	switch {
	case e.Kind != Prometheus && e.Kind != HTTP:
		return invalid("External.Kind", "unknown kind %q: use prometheus or http", e.Kind)
	case (e.Kind == Prometheus) != (e.Query != ""):
		return invalid("query", "is required for prometheus, and only allowed there")
	case e.Kind == Prometheus && e.Field != "":
		return invalid("field", "is only allowed for http")
	case len(e.Query)+len(e.Field) > MaxText:
		return invalid(key, "the query or field is longer than %d bytes", MaxText)
	case (e.PerReplica == 0) == (e.Target == 0):
		return invalid(key, "needs either per-replica=N, for a total such as a queue length, or target=N, for a value such as a latency")
	}
	return cmp.Or(e.Endpoint.validate(key), positive("per-replica", e.PerReplica), positive("target", e.Target))
}

// validate never quotes the URL, which may contain a token.
func (e Endpoint) validate(key string) error {
	u, err := url.Parse(e.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || len(e.URL) > MaxText:
		return invalid(key, "needs an http:// or https:// URL of at most %d bytes", MaxText)
	case u.User != nil && key == "webhook":
		return invalid(key, "the URL must not contain credentials: store user:password in a secret and add webhook-secret=NAME")
	case u.User != nil:
		return invalid(key, "the URL must not contain credentials: store user:password in a secret and add secret=NAME")
	}
	return nil
}

func positive(key string, x float64) error {
	if x < 0 || math.IsNaN(x) || math.IsInf(x, 0) {
		return invalid(key, "must be a positive number")
	}
	return nil
}

func upTo(key string, d *time.Duration, most time.Duration) error {
	if d != nil && (*d < 0 || *d > most) {
		return invalid(key, "%s must be between 0s and %s", timeutil.FormatDuration(*d), timeutil.FormatDuration(most))
	}
	return nil
}
