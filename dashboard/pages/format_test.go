package pages

import (
	"testing"
	"time"
)

func TestFormats(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{relative(time.Now()), "just now"},
		{relative(time.Now().Add(-90 * time.Minute)), "90m ago"},
		{relative(time.Now().Add(-73 * time.Hour)), "3d ago"},
		{relative(time.Now().Add(210 * time.Minute)), "in 3h"},
		{sentence("rpc error: code = Unknown desc = no space"), "No space."},
		{sentence("compose.yaml:7: unknown key"), "compose.yaml:7: unknown key."},
		{PlainMessage("Error response from daemon: web: rpc error: code = InvalidArgument desc = too many"), "web: too many"},
		{byteSize(1023), "1023 B"},
		{byteSize(3 << 29), "1.5 GiB"},
		{cpus(2_254_000_000), "2.25"},
		{eventDetails(map[string]string{"name": "web", "a.old": "1", "a.new": "2", "b.new": "3", "c.old": "4"}), "a: 1 → 2, b: 3, c.old: 4"},
		{quoteCommand("check the logs: shoal logs web"), "check the logs: `shoal logs web`"},
		{quoteCommand("shoal node update h1 # frees 2 CPUs"), "`shoal node update h1` (frees 2 CPUs)"},
		{quoteCommand("restart shoal on h1"), "restart shoal on h1"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
