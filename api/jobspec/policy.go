// Package jobspec holds the schedule and options of a job, their parser, and the
// API types of runs. The --schedule flag, the shoal.schedule label and the compose
// keys x-schedule and x-job all produce a [Policy].
package jobspec

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// Label is the service label that holds a policy in the format of [Parse].
const Label = "shoal.schedule"

// Manual is the cron expression without times. Its job runs only on request, and not when it is created or updated.
const Manual = "@manual"

// Policy says when a job runs, and how its runs are retried and kept. Zero fields
// take their defaults. The zero Policy removes the stored one.
type Policy struct {
	// Cron lists the expressions of the schedule. Without one, the job runs when it
	// is created or updated, and only the fields from Retries on may be set.
	Cron []string `json:",omitempty"`
	// TimeZone is an IANA name. The default is UTC.
	TimeZone string  `json:",omitempty"`
	Overlap  Overlap `json:",omitempty"`
	Missed   CatchUp `json:",omitempty"`
	// StartWithin is how late a run may start. The default is no limit.
	StartWithin time.Duration `json:",omitempty"`
	// Jitter delays all runs by one amount below it, derived from the service ID.
	Jitter time.Duration `json:",omitempty"`
	// Paused suspends the schedule.
	Paused bool `json:",omitempty"`
	// KeepOK and KeepFailed limit the history.
	KeepOK     *int `json:",omitempty"`
	KeepFailed *int `json:",omitempty"`

	// Retries is how often a failed task is replaced. The default is the restart
	// policy's MaxAttempts, or 0.
	Retries *int `json:",omitempty"`
	// Backoff is the delay before the first retry. It doubles up to MaxBackoff.
	Backoff    time.Duration `json:",omitempty"`
	MaxBackoff time.Duration `json:",omitempty"`
	// Deadline limits the duration of a run, including its retries.
	Deadline time.Duration `json:",omitempty"`
	// TTL is how long a finished run is kept, with its containers and logs.
	TTL time.Duration `json:",omitempty"`
	// SharedRetries counts the failures of all tasks of a run against Retries.
	SharedRetries bool `json:",omitempty"`

	// After replaces Cron: the job runs when each of these jobs of its stack has succeeded since it was last due.
	After []string `json:",omitempty"`
}

// Overlap decides what happens when a run is due while another one is active.
type Overlap string

// The overlap policies.
const (
	Forbid  Overlap = "forbid"  // skip the new run; the default
	Allow   Overlap = "allow"   // run both
	Replace Overlap = "replace" // stop the active run first
	Queue   Overlap = "queue"   // wait for the active run; at most one run waits
)

// CatchUp decides which scheduled times still run after the cluster had no leader.
type CatchUp string

// The policies for missed runs.
const (
	CatchUpOne  CatchUp = "one"  // the most recent; the default
	CatchUpNone CatchUp = "skip" // none
	CatchUpAll  CatchUp = "all"  // the most recent MaxCatchUp
)

// Defaults and limits.
const (
	DefaultKeepOK     = 3
	DefaultKeepFailed = 5
	DefaultBackoff    = 10 * time.Second
	DefaultMaxBackoff = 6 * time.Minute

	MinPeriod  = 10 * time.Second
	MaxCatchUp = 10
	MaxCron    = 16
	MaxAfter   = 16
	MaxKeep    = 100
	MaxRetries = 100

	maxDuration = 10 * 365 * 24 * time.Hour
)

// FieldError is an invalid value. Key is the option's name in [Parse] and in compose files.
type FieldError struct {
	Key string
	Err error
}

func (e *FieldError) Error() string { return e.Key + ": " + e.Err.Error() }

func (e *FieldError) Unwrap() error { return e.Err }

func invalid(key, format string, args ...any) error {
	return &FieldError{key, fmt.Errorf(format, args...)}
}

// IsZero reports whether p is nil or sets nothing.
func (p *Policy) IsZero() bool {
	if p == nil {
		return true
	}
	rest := *p
	rest.Cron = nil
	rest.After = nil
	return !p.Scheduled() && reflect.ValueOf(rest).IsZero()
}

// Scheduled reports whether p, which may be nil, has a schedule: times, or jobs that it follows.
func (p *Policy) Scheduled() bool { return p != nil && len(p.Cron)+len(p.After) > 0 }

// IsManual reports whether p, which may be nil, has the expression [Manual].
func (p *Policy) IsManual() bool { return p != nil && slices.Contains(p.Cron, Manual) }

// Predecessors returns After. p may be nil.
func (p *Policy) Predecessors() []string {
	if p == nil {
		return nil
	}
	return p.After
}

// Validate returns a *[FieldError] for the first invalid field.
func (p *Policy) Validate() error {
	for _, f := range p.fields() {
		if f.value.String() == "" {
			continue
		}
		if err := f.value.check(); err != nil {
			return &FieldError{f.key, err}
		}
		if !p.Scheduled() && !slices.Contains(JobKeys(), f.key) {
			return invalid(f.key, `requires a schedule: add a cron expression, such as "0 2 * * *"`)
		}
		isAboutTimes := slices.Contains([]string{"tz", "missed", "start_within", "jitter"}, f.key)
		if isAboutTimes && len(p.Cron) == 0 {
			return invalid(f.key, "applies only to cron expressions: remove it")
		}
	}
	if len(p.After) > 0 && len(p.Cron) > 0 {
		return invalid(AfterKey, "cannot be combined with a cron expression: remove one")
	}
	_, err := p.Timetable()
	return err
}

// OfLabels returns the policy in a service's labels, or nil if there is none.
func OfLabels(labels map[string]string) (*Policy, error) {
	text, ok := labels[Label]
	if !ok {
		return nil, nil //nolint:nilnil // no label is not an error
	}
	return Parse(text)
}

// KeyOf returns the option that err is about, and the error without its name.
func KeyOf(err error) (key string, cause error) {
	if e, ok := errors.AsType[*FieldError](err); ok {
		return e.Key, e.Err
	}
	return "", err
}
