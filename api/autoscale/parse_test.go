package autoscale_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api/autoscale"
)

func validPolicies() map[string]autoscale.Policy {
	prometheus := func(query string) []autoscale.External {
		return []autoscale.External{{Kind: autoscale.Prometheus, URL: "http://p:9090", Query: query, PerReplica: 5}}
	}
	return map[string]autoscale.Policy{
		"cpu=70%,min=2,max=10":                   {Min: 2, Max: 10, CPU: autoscale.Target{Percent: 70}},
		" CPU = 500m ,\r\n memory=400Mi\nmax=3,": {Min: 1, Max: 3, CPU: autoscale.Target{Value: 5e8}, Memory: autoscale.Target{Value: 400 << 20}},
		"min=0,idle=5m":                          {Max: 1, Idle: 5 * time.Minute},
		"rps=50,inflight=2,p95=1s,max=2":         {Min: 1, Max: 2, RPS: 50, InFlight: 2, P95: time.Second},
		"connection_rate=2.5,max=2,mode=advise":  {Min: 1, Max: 2, ConnectionRate: 2.5, Mode: autoscale.Advise},
		"max=9,down-window=0s,up-add=2,up-period=1m,down-percent=10%,tolerance=5%,up-tolerance=0": {
			Min: 1, Max: 9,
			Up:   autoscale.Behavior{Replicas: 2, Period: time.Minute, Tolerance: new(0.0)},
			Down: autoscale.Behavior{Window: new(time.Duration(0)), Percent: 10, Tolerance: new(0.05)},
		},
		`prometheus=http://p:9090,query=sum by (a,b) (x{c="d,)",e="\""}),per-replica=5,max=2`: {Min: 1, Max: 2, External: prometheus(`sum by (a,b) (x{c="d,)",e="\""})`)},
		`prometheus=http://p:9090,query="a,\nb",per-replica=5,max=2`:                          {Min: 1, Max: 2, External: prometheus("a,\nb")},
		"http=https://a/x?y=1,field=n,target=3,http=http://b,per-replica=4,secret=s,max=5,fallback=2": {Min: 1, Max: 5, Fallback: 2, External: []autoscale.External{
			{Kind: autoscale.HTTP, URL: "https://a/x?y=1", Field: "n", Target: 3},
			{Kind: autoscale.HTTP, URL: "http://b", Secret: "s", PerReplica: 4},
		}},
		"schedule=Mon-Fri 08:00-18:00,tz=Europe/Berlin,schedule-min=6,schedule=22:00-06:00,schedule-max=2": {Min: 1, Max: 6, Schedule: []autoscale.Window{
			{Days: "Mon-Fri", From: "08:00", To: "18:00", Zone: "Europe/Berlin", Min: 6}, {From: "22:00", To: "06:00", Max: 2},
		}},
	}
}

func TestParse(t *testing.T) {
	for text, want := range validPolicies() {
		got, err := autoscale.Parse(text)
		if diff := cmp.Diff(&want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, diff)
		}
	}
}

func TestParseNamesTheKey(t *testing.T) {
	for text, want := range map[string]string{
		"":                                        "max: is required",
		"cpu=70%":                                 "max: is required",
		"min=5,max=2":                             "min: 5 is above max (2)",
		"min=-1,max=2":                            "min: -1 must not be negative",
		"max=1000000":                             "max: 1000000 must be between",
		"max=two":                                 `max: "two" is not a whole number`,
		"max=2,max=3":                             "max: is given twice",
		"max=2,cpus=70%":                          `"cpus": unknown key: use one of`,
		"max=2,cpu":                               "cpu: expected KEY=VALUE",
		"max=2,cpu=":                              "cpu: needs a value",
		"max=2,cpu=70":                            `cpu: "70" is not a whole percentage`,
		"max=2,cpu=0%":                            `cpu: "0%" is not`,
		"max=2,memory=80":                         `memory: "80" is not a whole percentage`,
		"max=2,connections=NaN":                   `connections: "NaN" is not`,
		"max=2,p95=1s":                            "p95: only adds replicas",
		"max=2,rps=5,p95=1h":                      "p95: 1h0m0s must be between",
		"max=2,idle=5m":                           "idle: only applies",
		"min=0,idle=300":                          `idle: "300" is not a positive duration`,
		"max=2,down-window=2h":                    "down-window: 2h must be between 0s and 1h",
		"max=2,down-percent=150":                  "down-percent: 150 is out of range",
		"max=2,tolerance=10":                      "up-tolerance: must be",
		"max=2,up-select=most":                    "up-select: unknown value",
		"max=2,mode=dry":                          "mode: unknown mode",
		"max=2,fallback=1":                        "fallback: only applies",
		"max=2,query=up":                          "query: must follow prometheus=URL",
		"max=2,prometheus=http://p,target=1":      "query: is required",
		"max=2,http=http://p":                     "http: needs either per-replica",
		"max=2,http=p:80,target=1":                "http: needs an http://",
		"max=2,http=http://u:hunter2@p,target=1":  "http: the URL must not contain credentials",
		"max=2,webhook-secret=s":                  "webhook: needs an http://",
		"max=2,prometheus=http://p,query=sum(x":   "query: has an unclosed",
		"max=2,schedule-min=1":                    "schedule-min: must follow schedule=",
		"max=2,schedule=08:00-18:00":              "schedule: has no effect",
		"schedule=8-18,schedule-min=2":            `schedule: "8" to "18" is not a time range`,
		"schedule=Mo 8:00-9:00,schedule-min=2":    `schedule: unknown days "Mo"`,
		"schedule=8:00-9:00,tz=Mars/Base":         "schedule-tz: unknown time zone",
		"schedule=8:00-9:00,tz=Local":             "schedule-tz: unknown time zone",
		"max=2,schedule=8:00-9:00,schedule-min=3": "schedule-min: 3 must be between 1 and max (2)",
	} {
		if _, err := autoscale.Parse(text); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// A label is rewritten with String, so that must lose nothing.
func FuzzTextRoundTrip(f *testing.F) {
	for text := range validPolicies() {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := autoscale.Parse(text)
		if err != nil {
			return
		}
		again, err := autoscale.Parse(p.String())
		if diff := cmp.Diff(p, again); err != nil || diff != "" {
			t.Errorf("%q became %q: %v\n%s", text, p, err, diff)
		}
	})
}

func TestRange(t *testing.T) {
	p, err := autoscale.Parse("min=2,max=10,schedule=Mon-Fri 08:00-18:00,tz=Europe/Berlin,schedule-min=6," +
		"schedule=Fri-Sun 22:00-06:00,schedule-max=3,schedule=Wed+sunday 00:00-24:00,schedule-max=4")
	if err != nil {
		t.Fatal(err)
	}
	for at, want := range map[string][2]int{
		"2026-03-27T06:59:59Z": {2, 10}, // Friday, in winter time
		"2026-03-27T07:00:00Z": {6, 10},
		"2026-03-27T17:00:00Z": {2, 10},
		"2026-03-27T03:00:00Z": {2, 10}, // Thursday's night is not included
		"2026-03-28T03:00:00Z": {2, 3},
		"2026-03-29T23:59:00Z": {2, 3},
		"2026-03-30T05:59:00Z": {2, 3}, // Monday, in summer time
		"2026-03-30T06:00:00Z": {6, 10},
		"2026-04-01T12:00:00Z": {6, 6}, // a minimum overrides a maximum
		"2026-04-01T23:59:00Z": {2, 4},
	} {
		now, err := time.Parse(time.RFC3339, at)
		if low, high := p.Range(now); err != nil || [2]int{low, high} != want {
			t.Errorf("%s: got %d to %d, want %v (%v)", at, low, high, want, err)
		}
	}
}

func TestErrorsHaveThePositionOfTheirPair(t *testing.T) {
	for text, want := range map[string]int{
		"max=3,cpu=lots":        2,
		"max=3,cpu=70%,cpu=80%": 3,
		"cpu=70%,min=5,max=3":   2,
		"cpu=70%":               0,
		"max=3,http=http://a,target=1,http=ftp://b,target=1":                            4,
		"max=3,schedule=08:00-09:00,schedule-min=3,schedule=10:00-11:00,schedule-min=4": 5,
	} {
		_, err := autoscale.Parse(text)
		if fault, ok := errors.AsType[*autoscale.Error](err); !ok || fault.Position != want {
			t.Errorf("%s: %#v, want position %d", text, err, want)
		}
	}
}
