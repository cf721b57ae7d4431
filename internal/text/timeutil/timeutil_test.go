package timeutil

import (
	"testing"
	"time"
)

func TestLoadZone(t *testing.T) {
	for name, valid := range map[string]bool{"": true, "Europe/Berlin": true, "Local": false, "localtime": false, "Mars/Base": false} {
		first, err := LoadZone(name)
		if again, _ := LoadZone(name); (err == nil) != valid || again != first {
			t.Errorf("%q: got %v, then %v: %v", name, first, again, err)
		}
	}
}

func TestFormatDuration(t *testing.T) {
	for _, want := range []string{"0s", "10s", "1.5s", "5m", "1m30s", "1h", "10h", "1h30m", "1h0m30s"} {
		d, err := time.ParseDuration(want)
		if got := FormatDuration(d); err != nil || got != want {
			t.Errorf("got %s, want %s: %v", got, want, err)
		}
	}
}
