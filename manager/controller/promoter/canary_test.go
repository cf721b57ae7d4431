package promoter

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"shoal/api/rollout"
	"shoal/api/usage"
)

func windowAt(weight int) *window {
	strategy := rollout.Strategy{Canary: &rollout.Canary{Steps: []rollout.Step{rollout.Step(weight)}}}
	return newWindow(&rollout.Status{Strategy: strategy.WithDefaults(true), Phase: rollout.Holding, Revision: 2, Weight: weight}, time.Time{})
}

// behavior is how a version responds during one second.
type behavior struct {
	errors float64
	median time.Duration
}

// release is noisy traffic: its rate varies, latency is log-normal, both versions share outages, and single tasks stall.
type release struct {
	*rand.Rand
	rate        float64
	old, canary behavior
	outage      int // seconds that are left of it
}

func newRelease(seed uint64) *release {
	r := &release{Rand: rand.New(rand.NewPCG(seed, 1))}
	r.rate = 20 * math.Pow(25, r.Float64())
	r.old = behavior{errors: 0.015 * r.Float64() * r.Float64(), median: time.Duration(2+r.IntN(100)) * time.Millisecond}
	r.canary = r.old
	return r
}

func (r *release) second(weight int) (s sample) {
	r.outage = max(r.outage-1, 0)
	if r.IntN(300) == 0 {
		r.outage = 1 + r.IntN(8)
	}
	const tasks = 5 // the first is the canary
	stalled := r.IntN(300)
	for range int(r.rate * (0.25 + 1.5*r.Float64())) {
		counts, b, task := &s.old, r.old, 1+r.IntN(tasks-1)
		if r.IntN(100) < weight {
			counts, b, task = &s.canary, r.canary, 0
		}
		if r.outage > 0 || task == stalled {
			b.errors, b.median = b.errors+0.2, 10*b.median
		}
		counts.Observe(time.Duration(float64(b.median)*math.Exp(0.6*r.NormFloat64())), r.Float64() < b.errors)
	}
	return s
}

// step evaluates every second, as the controller does, until the step ends.
func (r *release) step(weight int) (v stepResult, took time.Duration) {
	w := windowAt(weight)
	for v.decision != fail && took < patience*rollout.DefaultHold && (took < rollout.DefaultHold || v.decision == wait) {
		took += time.Second
		s := r.second(weight)
		s.at = time.Time{}.Add(took)
		w.add(s)
		v = w.evaluate()
	}
	return v, took
}

func TestHealthyReleasesAreNotAborted(t *testing.T) {
	t.Parallel()
	aborted, paused := 0, 0
	for seed := range uint64(1000) {
		r := newRelease(seed)
		first, _ := r.step(5)
		second, _ := r.step(25)
		if worst := max(first.decision, second.decision); worst == fail {
			aborted++
			t.Logf("seed %d: %+v, %+v", seed, first, second)
		} else if worst == wait {
			paused++
		}
	}
	t.Logf("of 1,000 releases, %d were aborted and %d paused", aborted, paused)
	if aborted > 1 || paused > 300 {
		t.Fail()
	}
}

func TestBadReleasesAreAborted(t *testing.T) {
	t.Parallel()
	for want, bad := range map[string]behavior{"requests failed": {0.05, 20 * time.Millisecond}, "p95 latency": {0.001, 200 * time.Millisecond}} {
		withinHold, passed := 0, 0
		for seed := range uint64(100) {
			r := newRelease(seed)
			r.rate, r.old, r.canary = 300, behavior{0.001, 20 * time.Millisecond}, bad
			switch v, took := r.step(5); {
			case v == stepResult{}:
				passed++
			case v.decision == fail && strings.Contains(v.message, want) && took <= rollout.DefaultHold:
				withinHold++
			}
		}
		t.Logf("%s: of 100 releases, %d were aborted within one hold, and %d passed", want, withinHold, passed)
		if withinHold < 90 || passed > 0 {
			t.Fail()
		}
	}
}

func TestFailureAfterALongWaitIsNoticed(t *testing.T) {
	w, now := windowAt(50), time.Time{}
	run := func(seconds int, failures uint64) {
		for range seconds {
			now = now.Add(time.Second)
			w.add(sample{at: now, old: usage.Counts{Requests: 100}, canary: usage.Counts{Requests: 100, Failures: failures}})
		}
	}
	run(10_000, 0)
	run(30, 20)
	if v := w.evaluate(); v.decision != fail || len(w.samples) > maxSamples {
		t.Errorf("got %+v from %d samples", v, len(w.samples))
	}
}

func TestReadCountsOnlyNewRequests(t *testing.T) {
	w := windowAt(5)
	for _, c := range []struct {
		event, node string
		total, want uint64
	}{
		{"the first report", "h1", 500, 0},
		{"the next", "h1", 530, 30},
		{"another node", "h2", 900, 0},
		{"a restart", "h1", 4, 0},
		{"after it", "h1", 10, 6},
	} {
		total := usage.Counts{Requests: c.total}
		report := []usage.Requests{{ServiceID: "web", Revision: 2, Total: total}, {ServiceID: "other", Revision: 1, Total: total}}
		if s := w.read("web", map[string][]usage.Requests{c.node: report}, time.Time{}); s.canary.Requests != c.want || s.old.Requests != 0 {
			t.Errorf("%s: got %+v, want %d for the canary", c.event, s, c.want)
		}
	}
}

func TestNoAbortToAnOldVersionThatServesNothing(t *testing.T) {
	for weight, aborts := range map[int]bool{50: false, 100: true} {
		w := windowAt(weight)
		for range 10 {
			w.add(sample{canary: usage.Counts{Requests: 100, Failures: 10}})
		}
		if v := w.evaluate(); (v.decision == fail) != aborts || v == (stepResult{}) {
			t.Errorf("at %d%%: got %+v", weight, v)
		}
	}
}
