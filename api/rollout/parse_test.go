package rollout

import (
	"fmt"
	"strings"
	"testing"
)

// checkParser expects the canonical form, which must parse to itself, or a part of the error.
func checkParser[T fmt.Stringer](t *testing.T, parse func(string) (T, error), valid, invalid map[string]string) {
	t.Helper()
	for text, want := range valid {
		for _, input := range []string{text, want} {
			if got, err := parse(input); err != nil || got.String() != want {
				t.Errorf("%q: got %v, %v, want %s", input, got, err, want)
			}
		}
	}
	for text, want := range invalid {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestParseCanary(t *testing.T) {
	checkParser(t, ParseCanary, map[string]string{
		"5, 25 %, manual":                    "steps=5%,25%,manual",
		"manual,100%":                        "steps=manual,100%",
		"hold=2m,steps=[5%, 25%]":            "steps=5%,25%,hold=2m0s",
		"5%,max_errors=0,min_requests=0":     "steps=5%,max_errors=0%,min_requests=0",
		"5%\nmax-errors=0.5%\nmax_p95=.3s\n": "steps=5%,max_errors=0.5%,max_p95=300ms",
	}, map[string]string{
		"": "set steps", "manual": "at least one weight", "hold=1m": "at least one weight", "5%,manual,manual": "manual follows manual",
		"25%,manual,5%": "5% follows 25%", "5%,5%": "must increase", "0%": "out of range", "101%": "out of range",
		"-1": "invalid steps", "0.5": "invalid steps", "5% 25%": "invalid steps", "5%,wait=1m": `unknown option "wait"`,
		"5%,hold=1m,hold=2m": "twice", "5%,hold=60": "invalid hold", "5%,hold=0s": "invalid hold", "5%,hold=1ms": "hold: use",
		"5%,max_errors=0.01": "invalid max_errors", "5%,max_errors=NaN%": "invalid max_errors", "5%,max_errors=Inf%": "max_errors: use",
		"5%,max_p95=2m": "max_p95: use", "5%,min_requests=-1": "invalid min_requests",
	})
}

func TestParseBlueGreen(t *testing.T) {
	checkParser(t, ParseBlueGreen, map[string]string{
		"true": "promote=auto", "retain=0s": "promote=auto,retain=0s", "manual, preview=next.test": "promote=manual,preview=next.test",
	}, map[string]string{
		"": "set promote", "later": "promote: use", "auto,manual": "twice", "retain=-1s": "retain: use", "retain=200h": "retain: use",
		"preview=": "invalid preview", "preview=https://next.test": "preview: ",
	})
}

func TestFromLabels(t *testing.T) {
	if s, err := FromLabels(map[string]string{CanaryLabel: "5%"}); err != nil || s.Canary == nil || s.BlueGreen != nil {
		t.Errorf("got %+v, %v", s, err)
	}
	for want, labels := range map[string]map[string]string{
		"<nil>": nil, CanaryLabel: {CanaryLabel: "x"}, BlueGreenLabel: {BlueGreenLabel: "x=y"},
		"exclude each other": {CanaryLabel: "5%", BlueGreenLabel: "auto"},
	} {
		if s, err := FromLabels(labels); !s.IsZero() || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %+v, %v", labels, s, err)
		}
	}
}
