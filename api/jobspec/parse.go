package jobspec

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"shoal/internal/text/keyvalue"
)

// CronKey is the option that adds a cron expression.
const CronKey = "cron"

// AfterKey is the option that names the jobs to follow, separated by commas.
const AfterKey = "after"

// Parse reads cron expressions and KEY=VALUE options, separated by semicolons:
//
//	0 2 * * *; tz=Europe/Berlin; retries=3
func Parse(text string) (*Policy, error) {
	p, seen := &Policy{}, map[string]bool{}
	items, _ := keyvalue.Split(text, ";")
	for _, item := range items {
		key, value, found := strings.Cut(item, "=")
		if key = canonicalKey(key); !found || hasZonePrefix(item) {
			key, value = CronKey, item
		} else if strings.ContainsAny(key, " \t") {
			return nil, invalid(CronKey, `%.60q: put a semicolon before each option, as in "0 2 * * *; tz=UTC"`, item)
		}
		if seen[key] && key != CronKey {
			return nil, invalid(key, "is given twice: remove one")
		}
		seen[key] = true
		if err := p.Set(key, value); err != nil {
			return nil, err
		}
	}
	if p.IsZero() {
		return nil, errors.New(`must not be empty: give a cron expression, such as "0 2 * * *"`)
	}
	if err := p.Validate(); err != nil {
		return nil, err
	}
	return p, nil
}

func canonicalKey(key string) string {
	key = keyvalue.Key(key)
	if key == "suspend" { // Kubernetes' name
		return "paused"
	}
	return key
}

// hasZonePrefix distinguishes "TZ=UTC 0 2 * * *" from the option tz=UTC.
func hasZonePrefix(expression string) bool {
	return strings.HasPrefix(expression, "CRON_TZ=") || strings.HasPrefix(expression, "TZ=")
}

// Set parses one option, or adds a cron expression. Call Validate after the last one.
func (p *Policy) Set(key, value string) error {
	key, value = canonicalKey(key), strings.TrimSpace(value)
	fields := p.fields()
	i := slices.IndexFunc(fields, func(f field) bool { return f.key == key })
	switch {
	case i < 0 && key != CronKey:
		keys := make([]string, len(fields))
		for i, f := range fields {
			keys[i] = f.key
		}
		return invalid(cmp.Or(key, `""`), "unknown option; use %s", strings.Join(keys, ", "))
	case value == "":
		return invalid(key, "must not be empty: give a value or remove it")
	case key == CronKey:
		return p.addCron(value)
	case key == "tz" && p.TimeZone != "" && p.TimeZone != value:
		return invalid(key, "%.60q conflicts with %.60q: a schedule has one time zone", value, p.TimeZone)
	}
	if err := fields[i].value.set(value); err != nil {
		return invalid(key, "invalid value %.60q: %v", value, err)
	}
	return nil
}

func (p *Policy) addCron(expression string) error {
	words := strings.Fields(expression)
	if hasZonePrefix(expression) {
		_, zone, _ := strings.Cut(words[0], "=")
		if err := p.Set("tz", zone); err != nil {
			return err
		}
		words = words[1:]
	}
	p.Cron = append(p.Cron, strings.Join(words, " "))
	return nil
}

// Option is an option in the form that [Policy.Set] accepts.
type Option struct{ Key, Value string }

// Options returns the options that are set, without the cron expressions.
func (p *Policy) Options() (options []Option) {
	for _, f := range p.fields() {
		if text := f.value.String(); text != "" {
			options = append(options, Option{f.key, text})
		}
	}
	return options
}

// String returns the policy in the format of [Parse].
func (p *Policy) String() string {
	items := slices.Clone(p.Cron)
	for _, o := range p.Options() {
		items = append(items, o.Key+"="+o.Value)
	}
	return strings.Join(items, "; ")
}

// JobKeys are the options that also apply to a job without a schedule.
func JobKeys() []string { return []string{"retries", "backoff", "deadline", "ttl", "shared_retries"} }

type field struct {
	key   string
	value value
}

func (p *Policy) fields() []field {
	return []field{
		{AfterKey, names{&p.After}},
		{"tz", zone{&p.TimeZone}},
		{"overlap", choice[Overlap]{&p.Overlap, []Overlap{Allow, Forbid, Replace, Queue}}},
		{"missed", choice[CatchUp]{&p.Missed, []CatchUp{CatchUpNone, CatchUpOne, CatchUpAll}}},
		{"start_within", duration{&p.StartWithin}},
		{"jitter", duration{&p.Jitter}},
		{"paused", toggle{&p.Paused}},
		{"keep_ok", count{&p.KeepOK, MaxKeep}},
		{"keep_failed", count{&p.KeepFailed, MaxKeep}},
		{"retries", count{&p.Retries, MaxRetries}},
		{"backoff", durationRange{duration{&p.Backoff}, duration{&p.MaxBackoff}}},
		{"deadline", duration{&p.Deadline}},
		{"ttl", duration{&p.TTL}},
		{"shared_retries", toggle{&p.SharedRetries}},
	}
}
