package promoter

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"shoal/api/rollout"
	"shoal/api/usage"
)

// Evidence is a log-likelihood ratio: by the Chernoff bound, chance alone reaches x with a probability below e^-x.
const (
	limitEvidence = 2 * math.Ln10 // 99% confidence that a limit is exceeded
	// worseEvidence is for the comparison with the old revision. It is higher, because the test is repeated every second.
	worseEvidence = 10
	// worseFactor keeps heavy traffic from making a small difference significant.
	worseFactor = 1.5
	// burstSamples are left out of the evidence. Requests do not fail independently: one stall of one task hits all in flight.
	burstSamples = 2

	slowShare     = 0.05 // of the requests may exceed the 95th percentile
	latencyMargin = 50 * time.Millisecond
)

// verdict is the result of a window. The zero value is a pass.
type verdict struct {
	failure string // why to abort
	doubt   string // why not to advance yet
	isQuiet bool   // too few requests are the only doubt
}

// judge ignores slow and abandoned requests in the first quarter of the hold, when caches and compilers warm up.
func (w *window) judge() verdict {
	c := w.status.Strategy.Canary
	cold, _ := slices.BinarySearchFunc(w.samples, w.status.Since.Add(c.Hold/4), func(s sample, at time.Time) int { return s.at.Compare(at) })
	warm := period{w.samples[cold:], sum(w.samples[cold:])}
	all := period{w.samples, sum([]sample{sum(w.samples[:cold]), warm.total})}
	margin := max(float64(*c.MaxErrors)/100, minMargin)
	var v verdict
	for _, part := range []verdict{
		all.judgeErrors(*c.MaxErrors),
		all.judgeOutcome("broke off", margin, func(t usage.Trial) uint64 { return t.Broken }),
		all.judgeOutcome("got a 4xx status", max(margin, rejectedMargin), func(t usage.Trial) uint64 { return t.Rejected }),
		warm.judgeOutcome("were abandoned by their clients", margin, func(t usage.Trial) uint64 { return t.Abandoned }),
		w.judgeOpen(all.total, margin),
		warm.judgeLatency(c.MaxP95),
	} {
		v.failure = cmp.Or(v.failure, part.failure)
		v.doubt = cmp.Or(v.doubt, part.doubt)
	}
	if all.total.old.Requests == 0 && w.status.Weight < 100 { // the old version may be down, which is worse
		v = verdict{doubt: cmp.Or(v.failure, v.doubt)}
	}
	if got := all.total.canary.Requests; got < *c.MinRequests {
		v.isQuiet = v.doubt == ""
		v.doubt = fmt.Sprintf("only %d requests have reached it through routes, and min_requests is %d", got, *c.MinRequests)
	}
	return v
}

// period is samples with their sum.
type period struct {
	samples []sample
	total   sample
}

func (p period) judgeErrors(limit rollout.Percent) verdict {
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

func (p period) judgeLatency(limit time.Duration) verdict {
	if limit == 0 && p.total.old.Requests == 0 {
		return verdict{}
	}
	oldP95 := p.total.old.P95().Round(time.Millisecond)
	limit = cmp.Or(limit, 2*oldP95+latencyMargin)
	slow := func(c usage.Counts) ratio { return ratio{float64(c.Slower(limit)), float64(c.Requests)} }
	text := fmt.Sprintf("its p95 latency is %s, against %s of the old version, and max_p95 is %s",
		p.total.canary.P95().Round(time.Millisecond), oldP95, limit)
	return p.compare(slow, slowShare, text)
}

// compare judges the share of the requests that count finds bad. text describes a share above the limit.
func (p period) compare(count func(usage.Counts) ratio, limit float64, text string) verdict {
	switch {
	case count(p.total.canary).share() <= limit:
		return verdict{}
	case p.withoutBursts(count).fails(count(p.total.old), limit):
		return verdict{failure: text}
	}
	return verdict{doubt: text}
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

// ratio counts the bad requests among all. It can have more bad ones, which began before the period.
type ratio struct{ bad, all float64 }

func (r ratio) share() float64 { return r.bad / max(r.all, r.bad, 1) }

// evidence measures how badly the counts fit a true share of p.
func (r ratio) evidence(p float64) float64 {
	term := func(observed, expected float64) float64 {
		if observed == 0 {
			return 0
		}
		return observed * math.Log(observed/expected)
	}
	all := max(r.all, r.bad)
	return term(r.bad, all*p) + term(all-r.bad, all*(1-p))
}

// fails reports whether r is certain to exceed the limit, and to be worse than old.
func (r ratio) fails(old ratio, limit float64) bool {
	return r.share() > limit && r.evidence(limit) >= limitEvidence && r.worseThan(old, limit)
}

// worseThan is a one-sided G-test. The limit stands in for an old revision without requests.
func (r ratio) worseThan(old ratio, limit float64) bool {
	if old.all == 0 {
		return r.evidence(limit) >= worseEvidence
	}
	return r.share() > worseFactor*old.share() && r.difference(old) >= worseEvidence
}

// difference is the evidence that r and other have different true shares.
func (r ratio) difference(other ratio) float64 {
	pooled := (r.bad + other.bad) / (max(r.all, r.bad) + max(other.all, other.bad))
	return r.evidence(pooled) + other.evidence(pooled)
}
