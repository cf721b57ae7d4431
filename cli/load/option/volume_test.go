package option

import (
	"testing"
	"time"
)

func TestVolumeSize(t *testing.T) {
	for text, want := range map[string]int64{
		"20G": 20 << 30, "20gb": 20 << 30, "20Gi": 20 << 30, "20 GiB": 20 << 30, "1.5T": 3 << 39, "1048576": 1 << 20,
		"20": 0, "0": 0, "-1G": 0, "1,5G": 0, "": 0, "G": 0, "1e9": 0, "99999999999P": 0,
	} {
		if got, err := VolumeSize(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestLongDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "90s": 90 * time.Second, "7d": 168 * time.Hour, "1d12h": 36 * time.Hour} {
		if got, err := LongDuration(text); got != want || err != nil {
			t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "-1h", "-1d", "1d-1h", "d", "daily", "99999d", "65535d2000000h"} {
		if got, err := LongDuration(text); err == nil {
			t.Errorf("%q: got %s, want an error", text, got)
		}
	}
}
