package timeutil

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	valid := map[string]time.Time{
		"10m":                     now.Add(-10 * time.Minute),
		"1d12h":                   now.Add(-36 * time.Hour),
		"0":                       time.Unix(0, 0),
		"1700000000.5":            time.Unix(1700000000, 5e8),
		"2026-03-10":              now.Add(-12 * time.Hour),
		"2026-03-10T11:30":        now.Add(-30 * time.Minute),
		"2026-03-10 11:30:00":     now.Add(-30 * time.Minute),
		"2026-03-10 10:00:00 UTC": now.Add(-time.Hour),
		"2026-03-10T10:00:00Z":    now.Add(-time.Hour),
	}
	for text, want := range valid {
		if got, err := ParseMoment(text, now); err != nil || !got.Equal(want) {
			t.Errorf("%q: got %v, want %v: %v", text, got, want, err)
		}
	}
	for _, text := range []string{"", "yesterday", "1w", "d", "2026-13-01"} {
		if got, err := ParseMoment(text, now); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
