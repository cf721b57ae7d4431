package jobspec

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"shoal/internal/text/timeutil"
)

// Timetable computes the scheduled times of a policy. They are whole seconds, and
// do not depend on when the service was created.
type Timetable struct {
	location *time.Location
	every    int64                // seconds; 0 unless the schedule is @every
	specs    []*cron.SpecSchedule // in UTC, which stands for the wall clock of location
}

// Timetable parses the schedule. Without one, the timetable has no times.
func (p *Policy) Timetable() (*Timetable, error) {
	switch {
	case !p.IsManual():
		return NewTimetable(p.TimeZone, p.Cron...)
	case len(p.Cron) > 1:
		return nil, invalid(CronKey, "%s cannot be combined with other expressions", Manual)
	}
	return NewTimetable(p.TimeZone)
}

// NewTimetable parses cron expressions that have times, so it refuses [Manual].
func NewTimetable(zone string, expressions ...string) (*Timetable, error) {
	location, err := timeutil.LoadZone(zone)
	if err != nil {
		return nil, &FieldError{"tz", err}
	}
	if len(expressions) > MaxCron {
		return nil, invalid(CronKey, "%d expressions exceed the limit of %d", len(expressions), MaxCron)
	}
	t := &Timetable{location: location}
	for _, expression := range expressions {
		if err := t.add(expression); err != nil {
			return nil, invalid(CronKey, "invalid expression %.60q: %v", expression, err)
		}
	}
	if t.every > 0 && len(expressions) > 1 {
		return nil, invalid(CronKey, "@every cannot be combined with other expressions")
	}
	if t.tooFrequent() {
		return nil, invalid(CronKey, "runs must be at least %v apart: change the first of the six fields, which is the second", MinPeriod)
	}
	return t, nil
}

func (t *Timetable) add(expression string) error {
	const (
		maxLength = 256
		syntax    = `use "MINUTE HOUR DAY MONTH WEEKDAY", @hourly, @daily, @weekly, @monthly, @yearly or "@every 10m"`
	)
	if hasZonePrefix(expression) {
		return errors.New("set the time zone with tz")
	}
	if len(expression) > maxLength {
		return fmt.Errorf("longer than %d characters", maxLength)
	}
	if period, ok := strings.CutPrefix(expression, "@every "); ok {
		var d time.Duration // the library would round it silently
		if err := (duration{&d}).set(period); err != nil || d < MinPeriod || d > maxDuration || d%time.Second != 0 {
			return fmt.Errorf("the period must be whole seconds and at least %v, such as 90s or 2h", MinPeriod)
		}
		t.every = int64(d / time.Second)
		return nil
	}
	schedule, err := parseCrontab(expression)
	if err != nil {
		return fmt.Errorf("%w; %s", err, syntax)
	}
	spec, ok := schedule.(*cron.SpecSchedule)
	// The library accepts "," as a field, and would search each second for years.
	if !ok || min(spec.Second, spec.Minute, spec.Hour, spec.Dom, spec.Month, spec.Dow) == 0 {
		return errors.New(syntax)
	}
	spec.Location = time.UTC
	if leapYear := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC); spec.Next(leapYear).IsZero() {
		return errors.New("it never fires: check the day and the month")
	}
	t.specs = append(t.specs, spec)
	return nil
}

// tooFrequent reports whether two seconds of the minute are closer than MinPeriod.
func (t *Timetable) tooFrequent() bool {
	var seconds uint64
	for _, spec := range t.specs {
		seconds |= spec.Second
	}
	for second := range 60 {
		for gap := 1; gap < int(MinPeriod/time.Second) && seconds&(1<<second) != 0; gap++ {
			if seconds&(1<<((second+gap)%60)) != 0 {
				return true
			}
		}
	}
	return false
}

// Next returns the first scheduled time after the given one, in UTC, or the zero time.
func (t *Timetable) Next(after time.Time) (next time.Time) {
	if t.every > 0 {
		return time.Unix((after.Unix()/t.every+1)*t.every, 0).UTC()
	}
	for _, spec := range t.specs {
		at := t.first(spec, time.Unix(after.Unix()+1, 0).UTC())
		if next.IsZero() || !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	return next
}

// first returns the first time of spec that is not before from. It searches one
// period of constant UTC offset at a time. A time that a clock change skips runs at
// the change. A time that it repeats runs once, unless spec runs every hour.
func (t *Timetable) first(spec *cron.SpecSchedule, from time.Time) time.Time {
	const everyHour = 1<<24 - 1
	for {
		start, end := from.In(t.location).ZoneBounds()
		start, offset := start.UTC(), t.offset(from)
		shift := offset - t.offset(start.Add(-time.Second))
		if shift > 0 && from.Equal(start) {
			if at := match(spec, start, offset-shift); !at.IsZero() && at.Before(start.Add(shift)) {
				return start
			}
		}
		if repeatEnd := start.Add(-shift); from.Before(repeatEnd) && spec.Hour&everyHour != everyHour {
			from = repeatEnd
		}
		if !end.IsZero() && !end.After(from) {
			end = from.Truncate(24 * time.Hour).Add(24 * time.Hour) // ZoneBounds ends leap years a day early
		}
		if at := match(spec, from, offset); at.IsZero() || end.IsZero() || at.Before(end) {
			return at
		}
		from = end.UTC()
	}
}

// match returns the first time of spec that is not before from, on a clock with this offset.
func match(spec *cron.SpecSchedule, from time.Time, offset time.Duration) time.Time {
	if wall := spec.Next(from.Add(offset - time.Second)); !wall.IsZero() {
		return wall.Add(-offset)
	}
	return time.Time{}
}

func (t *Timetable) offset(at time.Time) time.Duration {
	_, seconds := at.In(t.location).Zone()
	return time.Duration(seconds) * time.Second
}

// Last returns the last n scheduled times in (after, until], oldest first, and
// whether there are earlier ones. Its cost does not grow with their number.
func (t *Timetable) Last(n int, after, until time.Time) (times []time.Time, more bool) {
	for window := time.Minute; ; window *= 2 {
		from := until.Add(-window)
		if from.Before(after) || window > maxDuration {
			from = after
		}
		times = times[:0]
		for at := t.Next(from); !at.IsZero() && !at.After(until); at = t.Next(at) {
			times = append(times, at)
		}
		if len(times) > n {
			return times[len(times)-n:], true
		}
		if from.Equal(after) {
			return times, false
		}
	}
}
