package promoter

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/rollout"
	"shoal/api/usage"
)

const (
	// burstSamples are left out of the significance. Requests do not fail independently: one stall of one task hits all in flight.
	burstSamples = 2

	slowShare     = 0.05 // of the requests may exceed the 95th percentile
	latencyMargin = 50 * time.Millisecond
)

// stepResult is what the requests of a window mean for the step of a canary. The zero value is a pass.
type stepResult struct {
	decision decision
	message  string // why to wait or to abort
	isQuiet  bool   // too few requests are the only reason to wait
}

// evaluate aborts a canary at once, because the old tasks can take its traffic. Whatever else is wrong keeps it at its step.
func (w *window) evaluate() stepResult {
	c := w.status.Strategy.Canary
	total := sum(w.samples)
	oldMayBeDown := total.old.Requests == 0 && w.status.Weight < 100
	var checks []check
	for _, h := range w.healths() {
		checks = append(checks, check{h, deadlines{degraded: never, excused: never}, oldMayBeDown})
	}
	d, cause := evaluate(checks)
	if got := total.canary.Requests; d != fail && got < *c.MinRequests {
		message := fmt.Sprintf("only %d requests have reached it through routes, and min_requests is %d", got, *c.MinRequests)
		return stepResult{decision: wait, message: message, isQuiet: d == proceed}
	}
	return stepResult{decision: d, message: cause.message}
}

// healths ignores slow and abandoned requests in the first quarter of the hold, when caches and compilers warm up.
func (w *window) healths() []health {
	c := w.status.Strategy.Canary
	cold, _ := slices.BinarySearchFunc(w.samples, w.status.Since.Add(c.Hold/4), func(s sample, at time.Time) int { return s.at.Compare(at) })
	warm := period{w.samples[cold:], sum(w.samples[cold:])}
	all := period{w.samples, sum([]sample{sum(w.samples[:cold]), warm.total})}
	margin := max(float64(*c.MaxErrors)/100, minMargin)
	return []health{
		all.checkErrors(*c.MaxErrors),
		all.checkOutcome("broke off", margin, func(t usage.Trial) uint64 { return t.Broken }),
		all.checkOutcome("got a 4xx status", max(margin, rejectedMargin), func(t usage.Trial) uint64 { return t.Rejected }),
		warm.checkOutcome("were abandoned by their clients", margin, func(t usage.Trial) uint64 { return t.Abandoned }),
		w.checkOpen(all.total, margin),
		warm.checkLatency(c.MaxP95),
	}
}

// period is samples with their sum.
type period struct {
	samples []sample
	total   sample
}

func (p period) checkErrors(limit rollout.Percent) health {
	failed := func(c usage.Counts) ratio {
		if p.total.old.Trial.Broken > 0 { // the application ends streams this way, so only an increase counts
			c.Failures -= min(c.Trial.Broken, c.Failures)
		}
		return ratio{float64(c.Failures), float64(c.Requests)}
	}
	text := fmt.Sprintf("%.1f%% of its %d requests failed, against %.1f%% of the old version's, and max_errors is %s",
		100*failed(p.total.canary).share(), p.total.canary.Requests, 100*failed(p.total.old).share(), limit)
	return p.compare(failed, float64(limit)/100, text)
}

func (p period) checkLatency(limit time.Duration) health {
	if limit == 0 && p.total.old.Requests == 0 {
		return health{}
	}
	oldP95 := p.total.old.P95().Round(time.Millisecond)
	limit = cmp.Or(limit, 2*oldP95+latencyMargin)
	slow := func(c usage.Counts) ratio { return ratio{float64(c.Slower(limit)), float64(c.Requests)} }
	text := fmt.Sprintf("its p95 latency is %s, against %s of the old version, and max_p95 is %s",
		p.total.canary.P95().Round(time.Millisecond), oldP95, limit)
	return p.compare(slow, slowShare, text)
}

// compare checks the share of the requests that count finds bad. text describes a share above the limit.
func (p period) compare(count func(usage.Counts) ratio, limit float64, text string) health {
	if count(p.total.canary).share() <= limit {
		return health{}
	}
	return health{state: stateOf(p.withoutBursts(count).fails(count(p.total.old), limit)), reason: api.VerdictCanaryLimit, message: text}
}

// withoutBursts counts the canary's requests outside its worst samples.
func (p period) withoutBursts(count func(usage.Counts) ratio) ratio {
	canary := count(p.total.canary)
	worst := make([]ratio, len(p.samples))
	for i, s := range p.samples {
		worst[i] = count(s.canary)
	}
	slices.SortFunc(worst, func(a, b ratio) int { return cmp.Compare(b.bad, a.bad) })
	for _, burst := range worst[:min(burstSamples, len(worst))] {
		canary = ratio{canary.bad - burst.bad, canary.all - burst.all}
	}
	return canary
}
