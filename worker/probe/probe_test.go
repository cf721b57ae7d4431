package probe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"shoal/api/runspec"
)

// script is a Checker. A probe's command is a letter for each check, and the last one repeats:
// "+" succeeds, "?" cannot be run, "t" hangs, and any other letter fails with that reason.
type script struct {
	mu     sync.Mutex
	checks map[string]int
}

func (s *script) Check(ctx context.Context, p *runspec.Probe) error {
	s.mu.Lock()
	steps := p.Exec[0]
	step := steps[min(s.checks[steps], len(steps)-1)]
	s.checks[steps]++
	s.mu.Unlock()
	switch step {
	case '+':
		return nil
	case '?':
		return errors.New("engine unavailable")
	case 't':
		<-ctx.Done()
		return ctx.Err()
	}
	return Failure(string(step))
}

// checkOrder takes the letters from the path. "L" succeeds, and asks to be updated last.
func (s *script) checkOrder(ctx context.Context, p *runspec.HTTPProbe) (bool, error) {
	err := s.Check(ctx, scripted(p.Path))
	if errors.Is(err, Failure("L")) {
		return true, nil
	}
	return false, err
}

func overHTTP(steps string) *runspec.Probe {
	return &runspec.Probe{HTTP: &runspec.HTTPProbe{Path: steps}}
}

func scripted(steps string, change ...func(*runspec.Probe)) *runspec.Probe {
	p := &runspec.Probe{Exec: []string{steps}}
	for _, c := range change {
		c(p)
	}
	return p
}

func TestStatusChanges(t *testing.T) {
	delayed := func(p *runspec.Probe) { p.InitialDelay = time.Minute }
	twice := func(p *runspec.Probe) { p.SuccessThreshold = 2 }
	for name, tc := range map[string]struct {
		cfg  Config
		want []string
	}{
		"liveness alone is ready at once and needs consecutive failures": {
			Config{Probes: runspec.Probes{Liveness: scripted("aa+aab")}},
			[]string{"0s ready", "50s FAILED liveness probe failed: b"},
		},
		"readiness is retried quickly until the first success": {
			Config{Probes: runspec.Probes{Readiness: scripted("aaa+")}},
			[]string{"0s waiting for readiness probe", "0s waiting for readiness probe: a", "700ms ready"},
		},
		"readiness keeps its first error and recovers": {
			Config{Probes: runspec.Probes{Readiness: scripted("++abcde+f++", twice)}},
			[]string{"0s waiting for readiness probe", "10s ready", "40s readiness probe failed: c", "1m40s ready"},
		},
		"errors while starting are bounded": {
			Config{Probes: runspec.Probes{Startup: scripted("ababcdefg", func(p *runspec.Probe) { p.FailureThreshold = 1000 })}},
			[]string{
				"0s waiting for startup probe", "0s waiting for startup probe: a", "10s waiting for startup probe: b",
				"40s waiting for startup probe: c", "50s waiting for startup probe: d",
			},
		},
		"startup delays the other probes": {
			Config{Probes: runspec.Probes{Startup: scripted("a+", delayed), Readiness: scripted("+", delayed), Liveness: scripted("b")}},
			[]string{"0s waiting for startup probe", "1m0s waiting for startup probe: a", "1m10s ready", "1m30s FAILED liveness probe failed: b"},
		},
		"startup fails on timeouts": {
			Config{Probes: runspec.Probes{Startup: scripted("t")}},
			[]string{"0s waiting for startup probe", "1s waiting for startup probe: timed out after 1s", "21s FAILED startup probe failed: timed out after 1s"},
		},
		"checks that cannot run do not count": {
			Config{Probes: runspec.Probes{Liveness: scripted("a???aa")}},
			[]string{"0s ready", "50s FAILED liveness probe failed: a"},
		},
		"a paused container does not fail": {
			Config{Probes: runspec.Probes{Liveness: scripted("t")}, Paused: func(context.Context) bool { return true }},
			[]string{"0s ready"},
		},
		"a resumed container skips startup and stays ready": {
			Config{Probes: runspec.Probes{Startup: scripted("a"), Readiness: scripted("aa+")}, Resume: &Status{}},
			[]string{"0s ready"},
		},
		"the update order is reported when it changes": {
			Config{Probes: runspec.Probes{Readiness: overHTTP("LL++L")}},
			[]string{"0s waiting for readiness probe", "0s ready, last", "20s ready", "40s ready, last"},
		},
		"the update order lasts as long as readiness": {
			Config{Probes: runspec.Probes{Readiness: overHTTP("LaaLaaa")}},
			[]string{"0s waiting for readiness probe", "0s ready, last", "1m0s readiness probe failed: a"},
		},
		"only the readiness probe sets the update order": {
			Config{Probes: runspec.Probes{Startup: overHTTP("L"), Liveness: overHTTP("L")}},
			[]string{"0s waiting for startup probe", "0s ready"},
		},
		"a resumed container keeps its update order": {
			Config{Probes: runspec.Probes{Readiness: overHTTP("L")}, Resume: &Status{UpdateLast: true}},
			[]string{"0s ready, last"},
		},
		"a resumed container keeps its reason": {
			Config{Probes: runspec.Probes{Readiness: scripted("a")}, Resume: &Status{NotReady: "old"}},
			[]string{"0s old"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if diff := cmp.Diff(tc.want, history(t, tc.cfg)); diff != "" {
					t.Errorf("statuses (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// history returns the statuses of an hour.
func history(t *testing.T, cfg Config) (seen []string) {
	var p *Prober
	var mu sync.Mutex
	cfg.StartedAt, cfg.Checker = time.Now(), &script{checks: map[string]int{}}
	cfg.OnChange = func() {
		mu.Lock()
		defer mu.Unlock()
		text := p.Status().NotReady
		if failure := p.Status().Failure; failure != "" {
			text = "FAILED " + failure
		} else if text == "" {
			text = "ready"
		}
		if p.Status().UpdateLast {
			text += ", last"
		}
		seen = append(seen, fmt.Sprint(time.Since(cfg.StartedAt), " ", text))
	}
	p = New(cfg)
	cfg.OnChange()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	p.Run(ctx)
	return seen
}
