package promoter

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/usage"
)

// requestKind is a share of a version's requests. The others succeed in 10 ms.
type requestKind struct {
	percent int
	took    time.Duration
	result  usage.Trial
}

type simulatedRequest struct {
	requestKind
	startedAt time.Time
}

// version counts as a proxy does.
type version struct {
	kinds []requestKind
	total usage.Counts
	open  []simulatedRequest
}

func (v *version) start(draw int, now time.Time) {
	kind := requestKind{took: 10 * time.Millisecond}
	for _, k := range v.kinds {
		if draw -= k.percent; draw < 0 {
			kind = k
			break
		}
	}
	v.total.Trial.Started++
	v.open = append(v.open, simulatedRequest{kind, now})
}

func (v *version) report(revision uint64, now time.Time) usage.Requests {
	var ages usage.Ages
	v.open = slices.DeleteFunc(v.open, func(r simulatedRequest) bool {
		if age := now.Sub(r.startedAt); age < r.took {
			ages = ages.With(age)
			return false
		}
		v.total.Observe(r.took, r.result.Broken > 0)
		v.total.Trial.Add(r.result)
		return true
	})
	return usage.Requests{ServiceID: "web", Revision: revision, Total: usage.Counts{}.Plus(v.total), Open: ages}
}

// simulate sends 50 requests a second to a canary at 25% and 50% for 20 s each, and returns the result that ends it.
// A second node reports as version 1.0.0 does, without trials.
func simulate(seed uint64, oldKinds, canaryKinds []requestKind) (v stepResult) {
	const hold = 20 * time.Second
	random := rand.New(rand.NewPCG(seed, 2))
	old, canary := &version{kinds: oldKinds}, &version{kinds: canaryKinds}
	var now time.Time
	for _, weight := range []int{25, 50} {
		w := windowAt(weight)
		w.status.Since = now
		w.status.Strategy.Canary.Hold = hold
		for held := time.Duration(0); held <= hold || v.decision == wait; held += time.Second {
			for range 50 {
				to := old
				if random.IntN(100) < weight {
					to = canary
				}
				to.start(random.IntN(100), now)
				now = now.Add(time.Second / 50)
			}
			seconds := uint64(held / time.Second)
			w.add(w.read("web", map[string][]usage.Requests{
				"new": {old.report(1, now), canary.report(2, now)},
				"old": {{ServiceID: "web", Revision: 1, Total: usage.Counts{Requests: seconds, Latency: []uint64{seconds}}}},
			}, now))
			if v = w.evaluate(); v.decision == fail || held == patience*hold {
				return v
			}
		}
	}
	return v
}

func TestReleasesAreEvaluatedByWhatClientsGot(t *testing.T) {
	t.Parallel()
	type kinds = []requestKind
	slow := func(percent int, took time.Duration) requestKind { return requestKind{percent: percent, took: took} }
	hang := func(percent int) requestKind { return slow(percent, time.Hour) }
	cut := func(percent int) requestKind { return requestKind{percent, 0, usage.Trial{Broken: 1}} }
	notFound := func(percent int) requestKind { return requestKind{percent, 0, usage.Trial{Rejected: 1}} }
	leave := func(percent int) requestKind { return requestKind{percent, 3 * time.Second, usage.Trial{Abandoned: 1}} }
	polls := slow(10, 30*time.Second)
	for name, c := range map[string]struct {
		old, canary kinds
		failure     string
	}{
		"long polls":          {kinds{polls}, kinds{polls}, ""},
		"only long polls":     {kinds{slow(100, 25*time.Second)}, kinds{slow(100, 25*time.Second)}, ""},
		"endless downloads":   {kinds{hang(3)}, kinds{hang(3)}, ""},
		"slow uploads":        {kinds{slow(20, 4*time.Second)}, kinds{slow(20, 7*time.Second)}, ""},
		"impatient clients":   {kinds{leave(20)}, kinds{leave(20)}, ""},
		"a few impatient":     {kinds{leave(1)}, kinds{leave(1)}, ""},
		"scanners":            {kinds{notFound(40)}, kinds{notFound(40)}, ""},
		"a removed page":      {nil, kinds{notFound(2)}, ""},
		"streams are cut":     {kinds{cut(10)}, kinds{cut(10)}, ""},
		"all bodies break":    {nil, kinds{cut(100)}, "failed"},
		"more bodies break":   {kinds{cut(10)}, kinds{cut(50)}, "broke off"},
		"some hang":           {nil, kinds{hang(30)}, "still open after 5s"},
		"all hang":            {nil, kinds{hang(100)}, "still open"},
		"hang beside polls":   {kinds{polls}, kinds{polls, hang(50)}, "still open"},
		"clients give up":     {nil, kinds{leave(3)}, "abandoned"},
		"nothing is found":    {nil, kinds{notFound(100)}, "4xx"},
		"404 beside scanners": {kinds{notFound(55)}, kinds{notFound(100)}, "4xx"},
	} {
		passed, aborted := 0, 0
		for seed := range uint64(100) {
			switch v := simulate(seed, c.old, c.canary); {
			case v == stepResult{}:
				passed++
			case v.decision == fail && strings.Contains(v.message, c.failure):
				aborted++
			}
		}
		t.Logf("%s: of 100 releases, %d passed and %d were aborted", name, passed, aborted)
		if isHealthy := c.failure == ""; isHealthy && passed < 100 {
			t.Errorf("%s: a healthy release did not pass", name)
		} else if !isHealthy && (passed > 0 || aborted < 90) {
			t.Errorf("%s: too few releases were aborted", name)
		}
	}
}

func TestFailuresThatOutnumberRequestsAbort(t *testing.T) {
	w := windowAt(50)
	for range 10 {
		w.add(sample{old: usage.Counts{Requests: 10}, canary: usage.Counts{Requests: 10, Failures: 11}})
	}
	if v := w.evaluate(); v.decision != fail || !strings.HasPrefix(v.message, "100.0%") {
		t.Errorf("got %+v", v)
	}
}
