package schedspec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The limits of a taint's key and value, as in Kubernetes.
const (
	maxKeyLength   = 317
	maxValueLength = 63
)

// ParseEffect accepts an effect in shoal's spelling or that of Kubernetes, such as NoSchedule.
func ParseEffect(s string) (Effect, error) {
	for _, e := range []Effect{NoSchedule, PreferNoSchedule, NoExecute} {
		if strings.EqualFold(s, string(e)) || strings.EqualFold(s, strings.ReplaceAll(string(e), "-", "")) {
			return e, nil
		}
	}
	return "", fmt.Errorf("unknown effect %q; use %s, %s or %s", s, NoSchedule, PreferNoSchedule, NoExecute)
}

// ParseToleration parses KEY[=VALUE][:EFFECT]. The key "*" matches every key.
func ParseToleration(s string) (Toleration, error) {
	t, err := split(s)
	switch {
	case err != nil:
	case t.Key == "":
		err = errors.New("the key is missing; use KEY[=VALUE][:EFFECT], or * for every taint")
	case t.Key == "*":
		t.Key = ""
		fallthrough
	default:
		err = t.Validate()
	}
	if err != nil {
		return Toleration{}, fmt.Errorf("invalid toleration %q: %w", s, err)
	}
	return t, nil
}

// ParseTaint parses KEY[=VALUE]:EFFECT.
func ParseTaint(s string) (Taint, error) {
	t, err := split(s)
	if err == nil {
		err = Taint(t).Validate()
	}
	if err != nil {
		return Taint{}, fmt.Errorf("invalid taint %q: %w", s, err)
	}
	return Taint(t), nil
}

func split(s string) (t Toleration, err error) {
	rest, effect, found := strings.Cut(s, ":")
	t.Key, t.Value, _ = strings.Cut(rest, "=")
	if found {
		t.Effect, err = ParseEffect(effect)
	}
	return t, err
}

// String returns the form that [ParseToleration] accepts.
func (t Toleration) String() string {
	s := t.Key
	if s == "" {
		s = "*"
	}
	if t.Value != "" {
		s += "=" + t.Value
	}
	if t.Effect != "" {
		s += ":" + string(t.Effect)
	}
	return s
}

// String returns the form that [ParseTaint] accepts.
func (t Taint) String() string { return Toleration(t).String() }

// Validate checks the characters and lengths of the fields, and the effect.
func (t Toleration) Validate() error {
	switch {
	case len(t.Key) > maxKeyLength || !consistsOf(t.Key, "-_./"):
		return fmt.Errorf("a key has up to %d letters, digits and the characters ./-_", maxKeyLength)
	case len(t.Value) > maxValueLength || !consistsOf(t.Value, "-_."):
		return fmt.Errorf("a value has up to %d letters, digits and the characters .-_", maxValueLength)
	case !slices.Contains([]Effect{"", NoSchedule, PreferNoSchedule, NoExecute}, t.Effect):
		return fmt.Errorf("unknown effect %q; use %s, %s or %s", t.Effect, NoSchedule, PreferNoSchedule, NoExecute)
	}
	return nil
}

// Validate checks that the taint has a valid key and effect.
func (t Taint) Validate() error {
	if t.Key == "" || t.Effect == "" {
		return errors.New("a key and an effect are required; use KEY[=VALUE]:EFFECT, such as gpu:no-schedule")
	}
	return Toleration(t).Validate()
}

func consistsOf(s, punctuation string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune(punctuation, r)
	})
}

// Matches reports whether t tolerates the taint.
func (t Toleration) Matches(taint Taint) bool {
	return (t.Key == "" || t.Key == taint.Key) && (t.Value == "" || t.Value == taint.Value) &&
		(t.Effect == "" || t.Effect == taint.Effect)
}

// Untolerated returns the first taint with one of the effects that p, which may be nil, does
// not tolerate.
func (p *Policy) Untolerated(taints []Taint, effects ...Effect) (Taint, bool) {
	for _, taint := range taints {
		if slices.Contains(effects, taint.Effect) &&
			(p == nil || !slices.ContainsFunc(p.Tolerations, func(t Toleration) bool { return t.Matches(taint) })) {
			return taint, true
		}
	}
	return Taint{}, false
}
