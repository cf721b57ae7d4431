package jobspec

import (
	"strings"
	"testing"
	"time"
)

const layout = "2006-01-02T15:04-07:00"

func timetable(t *testing.T, text string) *Timetable {
	t.Helper()
	p, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	table, err := p.Timetable()
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestNext(t *testing.T) {
	// Each time is the next one after its predecessor, and after the second before itself.
	for _, c := range []struct{ name, schedule, times string }{
		{"gap", "30 2 * * *; tz=Europe/Berlin", "2025-03-29T02:30+01:00 2025-03-30T03:00+02:00 2025-03-31T02:30+02:00"},
		{"gap and its end run once", "0 2,3 * * *; tz=Europe/Berlin", "2025-03-29T03:00+01:00 2025-03-30T03:00+02:00 2025-03-31T02:00+02:00"},
		{"repeated", "30 2 * * *; tz=Europe/Berlin", "2025-10-25T02:30+02:00 2025-10-26T02:30+02:00 2025-10-27T02:30+01:00"},
		{"after the repeated hour", "0 2,3 * * *; tz=Europe/Berlin", "2025-10-26T02:00+02:00 2025-10-26T03:00+01:00"},
		{"hourly, repeated", "@hourly; tz=America/New_York", "2025-11-02T00:00-04:00 2025-11-02T01:00-04:00 2025-11-02T01:00-05:00 2025-11-02T02:00-05:00"},
		{"finer, gap", "*/30 * * * *; tz=America/New_York", "2025-03-09T01:30-05:00 2025-03-09T03:00-04:00 2025-03-09T03:30-04:00"},
		{"gap at midnight", "@daily; tz=America/Santiago", "2024-09-07T00:00-04:00 2024-09-08T01:00-03:00 2024-09-09T00:00-03:00"},
		{"repeated before midnight", "30 23 * * *; tz=America/Santiago", "2024-04-06T23:30-03:00 2024-04-07T23:30-04:00"},
		{"gap of 30 minutes", "15 2 * * *; tz=Australia/Lord_Howe", "2025-10-04T02:15+10:30 2025-10-05T02:30+11:00 2025-10-06T02:15+11:00"},
		{"repeated 30 minutes", "45 1 * * *; tz=Australia/Lord_Howe", "2025-04-06T01:45+11:00 2025-04-07T01:45+10:30"},
		{"a skipped day", "0 12 * * *; tz=Pacific/Apia", "2011-12-29T12:00-10:00 2011-12-31T00:00+14:00 2011-12-31T12:00+14:00"},
		{"negative DST", "30 1 * * *; tz=Europe/Dublin", "2025-10-26T01:30+01:00 2025-10-27T01:30+00:00"},
		{"no DST", "0 9 * * Mon; tz=Asia/Kathmandu", "2025-03-24T09:00+05:45 2025-03-31T09:00+05:45"},
		{"the end of a leap year", "0 12 * * *; tz=Europe/Berlin", "2040-12-30T12:00+01:00 2040-12-31T12:00+01:00 2041-01-01T12:00+01:00"},
		{"leap days", "0 0 29 2 *; tz=America/New_York", "2024-02-29T00:00-05:00 2028-02-29T00:00-05:00"},
		{"two expressions", "0 2 * * *; 0 2,14 * * Sat", "2025-03-28T02:00+00:00 2025-03-29T02:00+00:00 2025-03-29T14:00+00:00 2025-03-30T02:00+00:00"},
		{"@every ignores the zone", "@every 24h; tz=Europe/Berlin", "2025-03-30T01:00+01:00 2025-03-31T02:00+02:00"},
	} {
		table, previous := timetable(t, c.schedule), time.Time{}
		for text := range strings.FieldsSeq(c.times) {
			want, err := time.Parse(layout, text)
			if err != nil {
				t.Fatal(err)
			}
			for _, after := range []time.Time{previous, want.Add(-time.Second), want.Add(-time.Nanosecond)} {
				if got := table.Next(after); !after.IsZero() && !got.Equal(want) {
					t.Errorf("%s: after %v comes %s, want %s", c.name, after, got.In(table.location).Format(layout), text)
				}
			}
			previous = want
		}
	}
}

func TestLast(t *testing.T) {
	now := time.Date(2025, 6, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		schedule string
		since    time.Duration
		n        int
		more     bool
	}{
		{"@every 10s", -time.Hour, 0, false},
		{"@every 10s", 0, 0, false},
		{"@every 10s", 30 * time.Second, 3, false},
		{"*/10 * * * * *", 50 * 365 * 24 * time.Hour, 3, true},
		{"0 12 1 6 *", 50 * 365 * 24 * time.Hour, 3, true},
	} {
		times, more := timetable(t, c.schedule).Last(3, now.Add(-c.since), now)
		if len(times) != c.n || more != c.more || c.n > 0 && !times[c.n-1].Equal(now) {
			t.Errorf("%s for %v: %v, more %v", c.schedule, c.since, times, more)
		}
	}
}
