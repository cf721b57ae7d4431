package extension

import (
	"cmp"
	"errors"
	"fmt"

	"shoal/api/rollout"
)

// The flags that select a strategy.
const (
	CanaryFlag    = "update-canary"
	BlueGreenFlag = "update-blue-green"
)

func strategies(p **rollout.Strategy) []Key {
	canary := strategy(p, func(s *rollout.Strategy) **rollout.Canary { return &s.Canary }, rollout.ParseCanary)
	canary.Kind = "text or list or mapping"
	return []Key{
		{
			Name: "deploy.update_config.x-canary", Help: "Give a new revision a growing share of the traffic",
			Type: canary, Section: "Update strategy", Title: "Canary:",
			Flag: Flag{
				Name: CanaryFlag, Kind: "steps",
				Usage: `Steps and options of canary updates, such as "5%,25%,manual,hold=2m,max_errors=1%"; "none" removes them`,
			},
		},
		{
			Name: "deploy.update_config.x-blue-green", Help: "Start a full set of new tasks, and switch all traffic at once",
			Type:    strategy(p, func(s *rollout.Strategy) **rollout.BlueGreen { return &s.BlueGreen }, rollout.ParseBlueGreen),
			Section: "Update strategy", Title: "Blue-green:",
			Flag: Flag{
				Name: BlueGreenFlag, Kind: "options",
				Usage: `Options of blue-green updates, such as "auto" or "manual,retain=1h,preview=HOST"; "none" removes them`,
			},
		},
	}
}

// strategyOptions is a field of rollout.Strategy.
type strategyOptions[T any] interface {
	*T
	fmt.Stringer
	Options() []rollout.Option
	Validate() error
}

// strategy binds one field of a strategy. It replaces *p instead of changing it, because callers compare it with the old one.
func strategy[T any, P strategyOptions[T]](p **rollout.Strategy, field func(*rollout.Strategy) *P, parse func(string) (P, error)) Type {
	current := func() P { return *field(cmp.Or(*p, &rollout.Strategy{})) }
	replace := func(value P) {
		if value != nil || current() != nil { // removing one strategy keeps the other
			*p = &rollout.Strategy{}
			*field(*p) = value
		}
	}
	parseOrNone := func(text string) (value P, err error) {
		if text != "none" && text != "false" {
			value, err = parse(text)
		}
		return value, err
	}
	t := Type{Kind: "text or mapping", Keys: optionKeys(P(new(T)).Options()), show: func() string { return "\t" + current().String() }}
	t.Set = func(text string) error {
		value, err := parseOrNone(text)
		replace(value)
		return err
	}
	t.read = func(v Value) {
		value := readStrategy(v, parseOrNone)
		if value != nil && *p != nil {
			v.Fail("x-canary and x-blue-green exclude each other: remove one, or set it to !reset in an override file")
		}
		replace(value)
	}
	t.write = func() any {
		if current() == nil {
			return nil
		}
		return exportOptions(current().Options())
	}
	return t
}

// readStrategy reads the text of the flag, a mapping, or a list of steps.
func readStrategy[T any, P strategyOptions[T]](v Value, parse func(string) (P, error)) P {
	value := P(new(T))
	options, valid := value.Options(), true
	_, isMapping := v.raw.(map[string]any)
	_, isList := v.raw.([]any)
	switch {
	case v.null:
		v.Fail("has no value: set %s, or remove the key", options[0].Name)
		return nil
	case isList && options[0].Repeatable:
		valid = readOption(options[0], v)
	case isMapping || isList:
		refuseEmptyEntries(v.Mapping(optionKeys(options)))
		for _, o := range options {
			valid = readOption(o, v.Get(o.Name)) && valid
		}
	default:
		return parsed(v, parse)
	}
	err := value.Validate()
	switch fault, isOption := errors.AsType[*rollout.OptionError](err); {
	case err == nil, !valid:
	case isOption:
		v.Get(fault.Option).Fail("%s", fault.Err)
	default:
		v.Fail("%s", err)
	}
	return value
}
