package jobspec

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	const all = "0 2 * * *; 0 14 * * Sat; tz=Europe/Berlin; overlap=queue; missed=all; start_within=15m; jitter=30s; paused=true; " +
		"keep_ok=0; keep_failed=5; retries=6; backoff=10s..6m; deadline=1h30m; ttl=24h"
	for text, want := range map[string]string{
		all:                                  all,
		" 0  2 * * 1,3 ;":                    "0 2 * * 1,3",
		"CRON_TZ=Asia/Tokyo @daily":          "@daily; tz=Asia/Tokyo",
		"TZ=UTC 0 2 * * *; tz=UTC":           "0 2 * * *; tz=UTC",
		"*/10 * * * * *":                     "*/10 * * * * *",
		"0 0 29 2 *":                         "0 0 29 2 *",
		"cron=@every 10s;start-within = 90s": "@every 10s; start_within=1m30s",
		"@hourly; suspend=true":              "@hourly; paused=true",
		"@manual; retries=1":                 "@manual; retries=1",
		"retries=0; ttl=7d":                  "retries=0; ttl=168h",
	} {
		if p, err := Parse(text); err != nil || p.String() != want {
			t.Errorf("Parse(%q) = %v, %v; want %s", text, p, err, want)
		}
	}
}

func TestParseNamesTheInvalidField(t *testing.T) {
	for text, want := range map[string]string{
		" ; ":                           "must not be empty",
		"0 2 * *":                       "cron: invalid expression",
		"61 * * * *":                    "cron: invalid expression",
		", * * * * *":                   "cron: invalid expression",
		"TZ=UTC":                        "cron: invalid expression",
		"0 0 L * *":                     `* *": "L" is not a valid number or name`,
		"0 0 * * 8":                     "above maximum (7)",
		"0 0 * * 1-7/0":                 "cron: invalid expression",
		"0 0 30 2 *":                    "never fires",
		"@every 9s":                     "at least 10s",
		"@every 10.5s":                  "whole seconds",
		"*/5 * * * * *":                 "cron: runs must be at least 10s apart",
		"0 * * * * *; 55 * * * * *":     "cron: runs must be at least 10s apart",
		"@every 1h; @daily":             "cron: @every cannot be combined",
		"@manual; @daily":               "cron: @manual cannot be combined",
		"0 2 * * * tz=UTC":              "put a semicolon",
		"@daily; tz=Mars/Base":          "tz: unknown time zone",
		"@daily; tz=Local":              "tz: unknown time zone",
		"TZ=UTC @daily; tz=Asia/Tokyo":  "tz: \"Asia/Tokyo\" conflicts",
		"@daily; overlap=never":         "overlap: invalid value",
		"@daily; missed=":               "missed: must not be empty",
		"@daily; retry=1":               "retry: unknown option",
		"@daily; retries=1; retries=2":  "retries: is given twice",
		"@daily; retries=-1":            "retries: -1 is out of range",
		"@daily; keep_ok=101":           "keep_ok: 101 is out of range",
		"@daily; backoff=1m..1s":        "backoff: 1m..1s ends below",
		"@daily; deadline=0":            "deadline: invalid value",
		"@daily; ttl=1ms":               "ttl: 1ms is out of range",
		"@daily; paused=maybe":          "paused: invalid value",
		"overlap=allow":                 "overlap: requires a schedule",
		strings.Repeat("@daily;", 16+1): "cron: 17 expressions",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q): %v; want %q", text, err, want)
		}
	}
}

func TestOnlyAJobCanBeManual(t *testing.T) {
	p := &Policy{Cron: []string{Manual}}
	timetable, err := p.Timetable()
	if err != nil || !p.Scheduled() {
		t.Fatalf("a manual job would run when it is deployed: %v", err)
	}
	if next := timetable.Next(time.Now()); !next.IsZero() {
		t.Errorf("a manual job runs at %v", next)
	}
	if _, err := NewTimetable("", Manual); err == nil {
		t.Error("a backup schedule without times is accepted")
	}
}

func FuzzParse(f *testing.F) {
	f.Add("CRON_TZ=Europe/Berlin 0 2 * * *; backoff=1s..1m; keep_ok=1")
	f.Add("@every 90s; ttl=2d")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(p.String()); err != nil || !reflect.DeepEqual(p, again) {
			t.Errorf("%q is written as %q, which is read as %v, %v", text, p, again, err)
		}
	})
}
