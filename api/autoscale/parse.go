package autoscale

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/text/keyvalue"
)

// Pair is one key of a policy with its value. Order matters: "query", "field", "secret",
// "per-replica" and "target" belong to the "prometheus" or "http" before them, and the
// "schedule-" keys to the "schedule" before them.
type Pair struct{ Key, Value string }

const separators = ",\n"

// Parse reads the text form, such as "cpu=70%,min=2,max=10". A value may contain commas
// inside brackets or quotes, as PromQL does, or be quoted as a whole.
func Parse(text string) (*Policy, error) {
	fields, unclosed := keyvalue.Split(text, separators)
	if unclosed != "" {
		key, _, _ := strings.Cut(unclosed, "=")
		return nil, invalid(strings.TrimSpace(key[:min(len(key), 20)]), "has an unclosed quote or bracket")
	}
	var pairs []Pair
	for _, field := range fields {
		key, value, ok := strings.Cut(field, "=")
		if !ok {
			return nil, invalid(field[:min(len(field), 20)], "expected KEY=VALUE, as in cpu=70%%,min=2,max=10; quote a value that contains a comma")
		}
		pairs = append(pairs, Pair{key, unquote(strings.TrimSpace(value))})
	}
	return FromPairs(pairs)
}

// FromPairs builds and validates a policy. Keys may use "_" for "-". Errors are [*Error].
func FromPairs(pairs []Pair) (*Policy, error) {
	p := &Policy{Min: 1}
	positions := map[keyInstance]int{}
	var tolerance *float64
	for n, pair := range pairs {
		name := canonicalKey(pair.Key)
		available, item := p.open(name)
		available = append(available, key{"tolerance", fraction(&tolerance)})
		i := slices.IndexFunc(available, func(k key) bool { return k.name == name })
		switch {
		case i < 0:
			return nil, atPosition(n+1, unknownKey(name))
		case positions[keyInstance{name, item}] != 0:
			return nil, atPosition(n+1, invalid(name, "is given twice: remove one"))
		}
		positions[keyInstance{name, item}] = n + 1
		if err := available[i].set(strings.TrimSpace(pair.Value)); err != nil {
			return nil, atPosition(n+1, err)
		}
	}
	p.Up.Tolerance, p.Down.Tolerance = cmp.Or(p.Up.Tolerance, tolerance), cmp.Or(p.Down.Tolerance, tolerance)
	hasMax := positions[keyInstance{name: "max"}] != 0
	if !hasMax && !p.hasSignal() && (p.Min == 0 || len(p.Schedule) > 0) {
		p.Max = max(1, p.Min)
		for _, w := range p.Schedule {
			p.Max = max(p.Max, w.Min, w.Max)
		}
	}
	err := p.Validate()
	if fault, ok := errors.AsType[*Error](err); ok {
		fault.Position = positions[keyInstance{fault.Key, fault.item}]
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// keyInstance is a key of the policy, or of one of its signals or time windows. See Error.item.
type keyInstance struct {
	name string
	item int
}

func atPosition(position int, err error) error {
	if fault, ok := errors.AsType[*Error](err); ok {
		fault.Position = position
	}
	return err
}

// repeats reports whether a key starts a new signal or time window.
func repeats(name string) bool {
	return name == string(Prometheus) || name == string(HTTP) || name == "schedule"
}

// open starts a signal or time window if name repeats. It returns the keys among which
// name can be: those of the latest signal or window, with its number, or else those of the policy.
func (p *Policy) open(name string) (_ []key, item int) {
	switch {
	case name == "schedule":
		p.Schedule = append(p.Schedule, Window{})
	case repeats(name):
		p.External = append(p.External, External{Kind: Source(name)})
	}
	if n := len(p.External); n > 0 && hasKey(p.External[n-1].keys(), name) {
		return p.External[n-1].keys(), n
	}
	if n := len(p.Schedule); n > 0 && hasKey(p.Schedule[n-1].keys(), name) {
		return p.Schedule[n-1].keys(), n
	}
	return p.keys(), 0
}

func hasKey(keys []key, name string) bool {
	return slices.ContainsFunc(keys, func(k key) bool { return k.name == name })
}

func canonicalKey(name string) string {
	name = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "_", "-")
	switch name {
	case "up-add":
		return "up-replicas"
	case "down-remove":
		return "down-replicas"
	case "up-period", "down-period":
		return strings.TrimSuffix(name, "period") + "every"
	case "tz":
		return "schedule-tz"
	}
	return name
}

func unknownKey(name string) error {
	switch {
	case hasKey(new(External).keys()[1:], name):
		return invalid(name, "must follow prometheus=URL or http=URL")
	case hasKey(new(Window).keys(), name):
		return invalid(name, "must follow schedule=DAYS FROM-TO")
	}
	names := []string{"prometheus", "http", "schedule", "tolerance"}
	for _, k := range new(Policy).keys() {
		names = append(names, k.name)
	}
	slices.Sort(names)
	return invalid(strconv.Quote(name[:min(len(name), 40)]), "unknown key: use one of %s", strings.Join(names, ", "))
}

// String returns the text form of a valid policy.
func (p *Policy) String() string {
	var fields []string
	for _, pair := range p.Pairs() {
		value := pair.Value
		if parts, unclosed := keyvalue.Split(value, separators); unclosed != "" || len(parts) != 1 || parts[0] != value || unquote(value) != value {
			value = strconv.Quote(value)
		}
		fields = append(fields, pair.Key+"="+value)
	}
	return strings.Join(fields, ",")
}

// Pairs returns the keys that are set. It is the inverse of [FromPairs].
func (p *Policy) Pairs() (pairs []Pair) {
	own := p.keys()
	keys := slices.Clone(own[:signalKeys])
	for i := range p.External {
		keys = append(keys, p.External[i].keys()...)
	}
	for i := range p.Schedule {
		keys = append(keys, p.Schedule[i].keys()...)
	}
	for _, k := range append(keys, own[signalKeys:]...) {
		if text := k.value.format(); text != "" {
			pairs = append(pairs, Pair{k.name, text})
		}
	}
	return pairs
}

func unquote(value string) string {
	if len(value) < 2 || value[0] != value[len(value)-1] {
		return value
	}
	inner := value[1 : len(value)-1]
	if value[0] == '\'' && !strings.Contains(inner, "'") {
		return inner
	}
	if text, err := strconv.Unquote(value); err == nil && value[0] == '"' {
		return text
	}
	return value
}
