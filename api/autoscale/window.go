package autoscale

import (
	"cmp"
	"strings"
	"time"

	"shoal/internal/text/timeutil"
)

// Window narrows the replica range at certain times of the week.
type Window struct {
	// Days are the days on which it starts, such as "Mon-Fri" or "Sat+Sun". Empty: every day.
	Days string `json:",omitempty"`
	// From and To are wall clock times, such as "08:00". A To before From is on the next day.
	From, To string
	Zone     string `json:",omitempty"` // IANA name; empty: UTC
	Min, Max int    `json:",omitempty"`
}

const minutesPerDay = 24 * 60

// Contains reports whether a valid window is open at t.
func (w Window) Contains(t time.Time) bool {
	zone, err := timeutil.LoadZone(w.Zone)
	if err != nil {
		return false
	}
	days, _ := parseDays(w.Days)
	from, _ := parseClock(w.From)
	to, _ := parseClock(w.To)
	t = t.In(zone)
	minute, today := t.Hour()*60+t.Minute(), t.Weekday()
	if from < to {
		return days[today] && from <= minute && minute < to
	}
	return days[today] && minute >= from || days[(today+6)%7] && minute < to
}

func (w Window) validate(p *Policy) error {
	from, okFrom := parseClock(w.From)
	to, okTo := parseClock(w.To)
	if !okFrom || !okTo || from == to || from == minutesPerDay {
		return invalid("schedule", "%q to %q is not a time range: write it as 08:00-18:00, or 00:00-24:00 for whole days", w.From, w.To)
	}
	if _, ok := parseDays(w.Days); !ok {
		return invalid("schedule", "unknown days %q: write them as Mon-Fri or Sat+Sun", w.Days)
	}
	if _, err := timeutil.LoadZone(w.Zone); err != nil {
		return invalid("schedule-tz", "unknown time zone %q: use a name such as Europe/Berlin", w.Zone)
	}
	switch {
	case w.Min == 0 && w.Max == 0:
		return invalid("schedule", "has no effect: add schedule-min or schedule-max")
	case w.Min < 0 || w.Min > p.Max:
		return invalid("schedule-min", "%d must be between 1 and max (%d)", w.Min, p.Max)
	case w.Max != 0 && (w.Max < max(w.Min, p.Min) || w.Max > p.Max):
		return invalid("schedule-max", "%d must be between %d and max (%d)", w.Max, max(1, w.Min, p.Min), p.Max)
	}
	return nil
}

// parseClock returns the minute of the day, up to 24:00.
func parseClock(text string) (int, bool) {
	if text == "24:00" {
		return minutesPerDay, true
	}
	t, err := time.Parse("15:04", text)
	return t.Hour()*60 + t.Minute(), err == nil
}

func parseDays(text string) (days [7]bool, ok bool) {
	spans := strings.FieldsFunc(cmp.Or(text, "Sun-Sat"), func(r rune) bool { return r == '+' || r == ',' || r == ' ' })
	for _, span := range spans {
		a, b, isRange := strings.Cut(span, "-")
		if !isRange {
			b = a
		}
		first, last := weekday(a), weekday(b)
		if first < 0 || last < 0 {
			return days, false
		}
		for i := range (last-first+7)%7 + 1 {
			days[(first+i)%7] = true
		}
	}
	return days, len(spans) > 0
}

func weekday(name string) int {
	for d := range 7 {
		if full := time.Weekday(d).String(); strings.EqualFold(name, full) || strings.EqualFold(name, full[:3]) {
			return d
		}
	}
	return -1
}
