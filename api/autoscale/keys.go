package autoscale

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/internal/text/timeutil"
)

// key binds a key of the text form to a field.
type key struct {
	name  string
	value value
}

// value reads and writes one field as text.
type value struct {
	wants  string // describes valid input
	parse  func(string) bool
	format func() string // empty: not set
}

func (k key) set(text string) error {
	switch {
	case text == "":
		return invalid(k.name, "needs a value: %s", k.value.wants)
	case !k.value.parse(text):
		return invalid(k.name, "%q is not %s", text[:min(len(text), 40)], k.value.wants)
	}
	return nil
}

// signalKeys is how many of a policy's first keys are signals.
const signalKeys = 7

func (p *Policy) keys() []key {
	return slices.Concat([]key{
		{"cpu", target(&p.CPU, "a whole percentage such as 70% or a number of CPUs such as 0.5", parseCPUs, formatCPUs)},
		{"memory", target(&p.Memory, "a whole percentage such as 80% or a size such as 400M", parseBytes, formatBytes)},
		{"connections", number(&p.Connections)},
		{"connection-rate", number(&p.ConnectionRate)},
		{"rps", number(&p.RPS)},
		{"inflight", number(&p.InFlight)},
		{"p95", duration(&p.P95)},
		{"min", replicas(&p.Min)},
		{"max", replicas(&p.Max)},
		{"idle", duration(&p.Idle)},
	}, p.Up.keys("up-"), p.Down.keys("down-"), []key{
		{"warmup", optionalDuration(&p.Warmup)},
		{"fallback", count(&p.Fallback, "")},
		{"fallback-after", count(&p.FallbackAfter, "")},
		{"mode", word(&p.Mode, "on, advise or off")},
		{"webhook", word(&p.Webhook.URL, "a URL")},
		{"webhook-secret", word(&p.Webhook.Secret, "the name of a secret")},
	})
}

func (b *Behavior) keys(prefix string) []key {
	return []key{
		{prefix + "window", optionalDuration(&b.Window)},
		{prefix + "tolerance", fraction(&b.Tolerance)},
		{prefix + "replicas", count(&b.Replicas, "")},
		{prefix + "percent", count(&b.Percent, "%")},
		{prefix + "every", duration(&b.Period)},
		{prefix + "select", word(&b.Select, "max, min or disabled")},
	}
}

func (e *External) keys() []key {
	return []key{
		{string(e.Kind), word(&e.URL, "a URL")},
		{"query", word(&e.Query, "a PromQL expression")},
		{"field", word(&e.Field, "a path such as queue.length")},
		{"secret", word(&e.Secret, "the name of a secret")},
		{"per-replica", number(&e.PerReplica)},
		{"target", number(&e.Target)},
	}
}

func (w *Window) keys() []key {
	times := value{"days and times such as Mon-Fri 08:00-18:00", func(text string) (ok bool) {
		i := strings.LastIndexByte(text, ' ')
		w.Days = strings.TrimSpace(text[:i+1])
		w.From, w.To, ok = strings.Cut(text[i+1:], "-")
		return ok
	}, func() string { return strings.TrimSpace(w.Days + " " + w.From + "-" + w.To) }}
	return []key{
		{"schedule", times},
		{"schedule-tz", word(&w.Zone, "a time zone such as Europe/Berlin")},
		{"schedule-min", count(&w.Min, "")},
		{"schedule-max", count(&w.Max, "")},
	}
}

// field is a value that is not set while it is zero.
func field[T comparable](p *T, wants string, parse func(string) (T, bool), format func(T) string) value {
	return value{wants, func(text string) (ok bool) {
		*p, ok = parse(text)
		return ok
	}, func() string {
		if *p == *new(T) {
			return ""
		}
		return format(*p)
	}}
}

func word[T ~string](p *T, wants string) value {
	return field(p, wants, func(s string) (T, bool) { return T(s), true }, func(t T) string { return string(t) })
}

func replicas(p *int) value {
	return value{"a whole number", func(text string) bool {
		n, err := strconv.Atoi(text)
		*p = n
		return err == nil
	}, func() string { return strconv.Itoa(*p) }}
}

func count(p *int, suffix string) value {
	return field(p, "a positive whole number", func(s string) (int, bool) { return parseCount(strings.TrimSuffix(s, suffix)) }, strconv.Itoa)
}

func number(p *float64) value { return field(p, "a positive number", parseNumber, formatNumber) }

func duration(p *time.Duration) value {
	return field(p, "a positive duration such as 30s or 5m", func(s string) (time.Duration, bool) {
		d, err := time.ParseDuration(s)
		return d, err == nil && d > 0
	}, timeutil.FormatDuration)
}

func optionalDuration(p **time.Duration) value {
	return field(p, "a duration such as 30s or 5m", func(s string) (*time.Duration, bool) {
		d, err := time.ParseDuration(s)
		return &d, err == nil
	}, func(d *time.Duration) string { return timeutil.FormatDuration(*d) })
}

func fraction(p **float64) value {
	return field(p, "a fraction such as 0.1 or 10%", func(s string) (*float64, bool) {
		s, percent := strings.CutSuffix(s, "%")
		x, err := strconv.ParseFloat(s, 64)
		if percent {
			x /= 100
		}
		return &x, err == nil
	}, func(x *float64) string { return formatNumber(*x) })
}

func target(p *Target, wants string, parse func(string) (int64, bool), format func(int64) string) value {
	return field(p, wants, func(s string) (t Target, ok bool) {
		if digits, percent := strings.CutSuffix(s, "%"); percent {
			t.Percent, ok = parseCount(strings.TrimSpace(digits))
		} else {
			t.Value, ok = parse(s)
		}
		return t, ok
	}, func(t Target) string {
		if t.Percent != 0 {
			return strconv.Itoa(t.Percent) + "%"
		}
		return format(t.Value)
	})
}

func parseCount(s string) (int, bool) {
	n, err := strconv.Atoi(s)
	return n, err == nil && n > 0
}

func parseNumber(s string) (float64, bool) {
	x, err := strconv.ParseFloat(s, 64)
	return x, err == nil && x > 0 && !math.IsInf(x, 0)
}

func formatNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// parseCPUs reads "0.5" or "500m". A plain number above 16 is more likely a percentage
// without its sign, so such a target must be written in thousandths.
func parseCPUs(s string) (int64, bool) {
	if digits, milli := strings.CutSuffix(s, "m"); milli {
		n, ok := parseCount(digits)
		return int64(n) * 1e6, ok && n <= 1e7
	}
	x, ok := parseNumber(s)
	return int64(math.Round(x * 1e9)), ok && x >= 0.001 && x <= 16
}

func formatCPUs(nano int64) string {
	if nano > 16e9 {
		return strconv.FormatInt(nano/1e6, 10) + "m"
	}
	return formatNumber(float64(nano) / 1e9)
}

// parseBytes refuses less than 1 MiB, which is more likely a percentage without its sign.
func parseBytes(s string) (int64, bool) {
	if strings.HasSuffix(s, "i") {
		s += "B"
	}
	n, err := units.RAMInBytes(s)
	return n, err == nil && n >= units.MiB && n <= units.PiB
}

func formatBytes(n int64) string {
	switch {
	case n%units.GiB == 0:
		return strconv.FormatInt(n/units.GiB, 10) + "G"
	case n%units.MiB == 0:
		return strconv.FormatInt(n/units.MiB, 10) + "M"
	}
	return strconv.FormatInt(n, 10)
}
