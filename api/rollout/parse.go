package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/keyvalue"
)

// The service labels, which take the text of the flags.
const (
	CanaryLabel    = "shoal.canary"
	BlueGreenLabel = "shoal.blue-green"
)

// Option is a key in flags, labels and compose files.
type Option = keyvalue.Option

// Options returns the keys, bound to c.
func (c *Canary) Options() []Option {
	steps := Option{Name: "steps", Help: "Increasing shares of the traffic; manual waits for promotion", Repeatable: true, Set: c.addSteps}
	steps.Values = func() (values []string) {
		for _, step := range c.Steps {
			values = append(values, step.String())
		}
		return values
	}
	return []Option{
		steps,
		keyvalue.Single("hold", "Least time at each weight; the default is 1m", &c.Hold, parsePositive),
		optional("max_errors", "Share of requests that may fail; the default is 1%", &c.MaxErrors, parsePercent),
		keyvalue.Single("max_p95", "Limit of p95 latency; the default is twice the old revision's plus 50ms", &c.MaxP95, parsePositive),
		optional("min_requests", "Requests needed at each weight; the default is 200, or 0 without routes", &c.MinRequests, parseCount),
	}
}

// Options returns the keys, bound to b.
func (b *BlueGreen) Options() []Option {
	return []Option{
		keyvalue.Single("promote", "auto (the default) switches once the new tasks are ready; or manual", &b.Promote, keyvalue.Verbatim),
		optional("retain", "How long the old tasks run after the switch; the default is 10m", &b.Retain, keyvalue.ParseDuration),
		keyvalue.Single("preview", "Host name that leads to the new tasks before the switch", &b.Preview, keyvalue.Verbatim),
	}
}

// optional returns an option for which zero differs from the default.
func optional[T any](name, help string, p **T, parse func(string) (T, error)) Option {
	o := Option{Name: name, Help: help}
	o.Set = func(text string) error {
		value, err := parse(text)
		*p = &value
		return err
	}
	o.Values = func() []string {
		if *p == nil {
			return nil
		}
		return []string{fmt.Sprint(**p)}
	}
	return o
}

// addSteps also reads a whole list, with or without brackets.
func (c *Canary) addSteps(list string) error {
	for text := range strings.SplitSeq(strings.Trim(list, "[]"), ",") {
		text = strings.TrimSpace(text)
		weight, err := strconv.ParseUint(strings.TrimSpace(strings.TrimSuffix(text, "%")), 10, 16)
		switch {
		case text == Manual.String():
			c.Steps = append(c.Steps, Manual)
		case err != nil:
			return errors.New("use whole percentages such as 5%, or manual, with commas between them")
		default:
			c.Steps = append(c.Steps, Step(weight))
		}
	}
	return nil
}

// parsePercent requires the sign, because 0.01 could mean 1% or 0.01%.
func parsePercent(text string) (Percent, error) {
	number, hasSign := strings.CutSuffix(text, "%")
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(value) || !hasSign && value != 0 {
		return 0, errors.New("use a percentage such as 0.5%")
	}
	return Percent(value), nil
}

func parseCount(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, errors.New("use a whole number such as 500")
	}
	return n, nil
}

func parsePositive(text string) (time.Duration, error) {
	d, err := keyvalue.ParseDuration(text)
	if err == nil && d <= 0 {
		return 0, errors.New("use a duration above 0")
	}
	return d, err
}

// ParseCanary reads steps and options, such as "5%,25%,manual,hold=2m".
func ParseCanary(text string) (*Canary, error) {
	c := &Canary{}
	if err := parse(c.Options(), text); err != nil {
		return nil, err
	}
	return c, c.Validate()
}

// ParseBlueGreen reads a promotion and options, such as "manual,retain=1h". "true" selects the defaults.
func ParseBlueGreen(text string) (*BlueGreen, error) {
	b := &BlueGreen{}
	if text == "true" {
		return b, nil
	}
	if err := parse(b.Options(), text); err != nil {
		return nil, err
	}
	return b, b.Validate()
}

// parse gives the values without a key to the first option.
func parse(options []Option, text string) error {
	fields, _ := keyvalue.Split(text, ",\n") // an option refuses what is not closed
	if len(fields) == 0 {
		return fmt.Errorf("the value is empty: set %s", options[0].Name)
	}
	for i, field := range fields {
		if !strings.Contains(field, "=") {
			fields[i] = options[0].Name + "=" + field
		}
	}
	return keyvalue.Apply(options, fields)
}

func format(options []Option) string {
	var fields []string
	for _, o := range options {
		if values := o.Values(); len(values) > 0 {
			fields = append(fields, o.Name+"="+strings.Join(values, ","))
		}
	}
	return strings.Join(fields, ",")
}

// String returns the form that ParseCanary reads.
func (c Canary) String() string { return format(c.Options()) }

// String returns the form that ParseBlueGreen reads.
func (b BlueGreen) String() string {
	b.Promote = cmp.Or(b.Promote, PromoteAuto)
	return format(b.Options())
}

// FromLabels returns the strategy in the labels of a service.
func FromLabels(labels map[string]string) (s Strategy, err error) {
	if text, found := labels[CanaryLabel]; found {
		s.Canary, err = ParseCanary(text)
		if err != nil {
			return Strategy{}, fmt.Errorf("invalid label %s: %w", CanaryLabel, err)
		}
	}
	if text, found := labels[BlueGreenLabel]; found {
		s.BlueGreen, err = ParseBlueGreen(text)
		if err := cmp.Or(err, s.Validate()); err != nil {
			return Strategy{}, fmt.Errorf("invalid label %s: %w", BlueGreenLabel, err)
		}
	}
	return s, nil
}
