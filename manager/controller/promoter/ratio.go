package promoter

import (
	"fmt"
	"math"
)

// Significance is a log-likelihood ratio: by the Chernoff bound, chance alone reaches x with a probability below e^-x.
const (
	limitSignificance = 2 * math.Ln10 // 99% confidence that a limit is exceeded
	// worseSignificance is for the comparison with the old revision. It is higher, because the test is repeated every second.
	worseSignificance = 10
	// worseFactor keeps heavy traffic from making a small difference significant.
	worseFactor = 1.5

	// An increase makes a version degraded only with this many requests, and about 95% confidence.
	degradedRequests     = 3
	degradedSignificance = 2
)

// ratio counts the bad requests among all. It can have more bad ones, which began before the period.
type ratio struct{ bad, all float64 }

func (r ratio) share() float64 { return r.bad / max(r.all, r.bad, 1) }

// significance measures how badly the counts fit a true share of p.
func (r ratio) significance(p float64) float64 {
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
	return r.share() > limit && r.significance(limit) >= limitSignificance && r.worseThan(old, limit)
}

// worseThan is a one-sided G-test. The limit stands in for an old revision without requests.
func (r ratio) worseThan(old ratio, limit float64) bool {
	if old.all == 0 {
		return r.significance(limit) >= worseSignificance
	}
	return r.share() > worseFactor*old.share() && r.difference(old) >= worseSignificance
}

// difference is the significance of the difference between the shares of r and other.
func (r ratio) difference(other ratio) float64 {
	pooled := (r.bad + other.bad) / (max(r.all, r.bad) + max(other.all, other.bad))
	return r.significance(pooled) + other.significance(pooled)
}

// exceeds returns the share that old allows, and whether r is probably above it.
func (r ratio) exceeds(old ratio, margin float64) (limit float64, exceeded bool) {
	limit = allowedShare(old.share(), margin)
	isComparable := old.all > 0 && r.bad >= degradedRequests
	return limit, isComparable && r.share() > limit && r.difference(old) >= degradedSignificance
}

// allowedShare is twice the old share, plus a margin. A large share cannot double, so it gets halfway to all requests.
func allowedShare(old, margin float64) float64 { return min(2*old, (1+old)/2) + margin }

func describeIncrease(outcome string, canary, old ratio) string {
	return fmt.Sprintf("%.1f%% of its %.0f requests %s, against %.1f%% of the old version's",
		100*canary.share(), canary.all, outcome, 100*old.share())
}
