package proxy

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/api/usage"
	"shoal/internal/id"
)

const (
	// A service may log this many failed requests at once, and then one a second. Slow ones have their own allowance.
	logBurst = 500
	logRate  = 1
	// What the journal holds while no daemon takes it. Beyond that, a request is added to the last entry that is like it.
	maxMinutes = 20_000
	maxLogged  = 4000
	// countInterval limits the lines that the daemon writes for a route.
	countInterval = 5 * time.Second
)

type endedRequest struct {
	key                usage.RouteKey
	at                 time.Time
	latency            time.Duration
	hasFailed, wasHeld bool
	logged             *usage.LoggedRequest // nil unless it has failed or was slow
}

type logKind struct {
	usage.RouteKey
	status int
}

type allowanceKey struct {
	serviceID string
	hasFailed bool
}

// journal holds the requests of routes until a daemon has stored them. It does not depend on the table,
// so a route that is removed loses nothing. It is safe for concurrent use.
type journal struct {
	mu         sync.Mutex
	minutes    []usage.RouteMinute
	lastMinute map[usage.RouteKey]int // index
	logged     []usage.LoggedRequest
	lastLogged map[logKind]int // index
	allowances map[allowanceKey]*rate.Limiter

	offered   *usage.Batch // until it is acknowledged
	countedAt time.Time    // when minutes last went into a batch
}

func newJournal() *journal {
	return &journal{lastMinute: map[usage.RouteKey]int{}, lastLogged: map[logKind]int{}, allowances: map[allowanceKey]*rate.Limiter{}}
}

func (j *journal) add(r endedRequest) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.minuteLocked(r.key, r.at).Observe(r.latency, r.hasFailed, r.wasHeld)
	if r.logged != nil {
		j.logLocked(r)
	}
}

func (j *journal) minuteLocked(key usage.RouteKey, at time.Time) *usage.RouteMinute {
	start := at.Unix() / 60 * 60
	i, found := j.lastMinute[key]
	isCurrent := found && j.minutes[i].Time.Unix() == start
	isFull := found && len(j.minutes) >= maxMinutes
	if !isCurrent && !isFull {
		i = len(j.minutes)
		j.lastMinute[key] = i
		j.minutes = append(j.minutes, usage.RouteMinute{RouteKey: key, Time: time.Unix(start, 0).UTC()})
	}
	return &j.minutes[i]
}

// logLocked always logs the first request of a kind in a batch, which then counts those that are left out.
func (j *journal) logLocked(r endedRequest) {
	key := allowanceKey{r.key.ServiceID, r.hasFailed}
	if j.allowances[key] == nil {
		j.allowances[key] = rate.NewLimiter(logRate, logBurst)
	}
	isAllowed := len(j.logged) < maxLogged && j.allowances[key].AllowN(r.at, 1)
	kind := logKind{r.key, r.logged.Status}
	if last, found := j.lastLogged[kind]; found && !isAllowed {
		j.logged[last].Omitted++
		return
	}
	j.lastLogged[kind] = len(j.logged)
	j.logged = append(j.logged, *r.logged)
}

// NextBatch returns the requests to store, or nil. It returns the same batch until it is called with its ID.
func (p *Proxy) NextBatch(storedID string) *usage.Batch {
	return p.journal.next(storedID, p.closing.Err() != nil, time.Now())
}

func (j *journal) next(storedID string, isClosing bool, now time.Time) *usage.Batch {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.offered != nil && j.offered.ID != storedID {
		again := *j.offered
		again.Repeated = true
		return &again
	}
	batch := usage.Batch{Requests: j.logged}
	j.logged = nil
	clear(j.lastLogged)
	if isClosing || now.Sub(j.countedAt) >= countInterval {
		j.countedAt = now
		batch.Minutes = j.minutes
		j.minutes = nil
		clear(j.lastMinute)
		maps.DeleteFunc(j.allowances, func(_ allowanceKey, l *rate.Limiter) bool { return l.TokensAt(now) >= logBurst })
	}
	j.offered = nil
	if len(batch.Requests)+len(batch.Minutes) > 0 {
		batch.ID = id.New()
		j.offered = &batch
	}
	return j.offered
}
