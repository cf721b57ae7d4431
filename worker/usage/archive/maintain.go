package archive

import (
	"encoding/json"
	"errors"
	"time"

	"shoal/api/usage"
)

// The forms of files that were rewritten.
const (
	fineForm    = "1m"
	coarseForm  = "10m"
	thinnedForm = "thinned"
)

// thinnedRequests is how many a service keeps in an hour that is thinned, besides one for each route and status.
const thinnedRequests = 100

// Maintain removes what has expired, and merges the figures of past hours into longer steps. Call it once an hour.
func (a *Archive) Maintain(now time.Time) {
	err := errors.Join(a.lastFailure.Prepare(), a.figures.Trim(keptHours, now), a.compactFigures(now),
		a.thinRequests(now), a.requests.Trim(keptHours, now))
	if err != nil {
		a.cfg.Log.Warn("cannot compact the history of usage and requests", "dir", a.cfg.Dir, "error", err)
	}
	// Files expire by their number, and the oldest shows since when the log is kept, so a quiet hour has one too.
	a.append(a.requests, now, nil, "")
}

func (a *Archive) compactFigures(now time.Time) error {
	var errs []error
	isCoarse := map[time.Time]bool{}
	for _, hour := range a.figures.HoursExceptNewest(usage.FineHours+1, now) {
		isCoarse[hour] = true
		errs = append(errs, a.figures.Rewrite(hour, coarseForm, mergeInto(usage.CoarseStep)))
	}
	for _, hour := range a.figures.HoursBetween(time.Time{}, now.Truncate(time.Hour)) {
		if !isCoarse[hour] && !a.isRewritten(hour) {
			errs = append(errs, a.figures.Rewrite(hour, fineForm, mergeInto(usage.FineStep)))
		}
	}
	return errors.Join(errs...)
}

// isRewritten keeps a coarse file from being called fine after the clock was set back.
func (a *Archive) isRewritten(hour time.Time) bool {
	f, err := a.figures.Open(hour)
	if err != nil {
		return false
	}
	defer f.Close()
	return f.Form() != ""
}

// mergeInto holds one step at a time. Records come nearly in order, and one that is late only costs a line.
func mergeInto(step time.Duration) hourConverter {
	return func(f hourFile, write func([]byte)) {
		merged := map[recordKey]*record{}
		flushBefore := func(end time.Time) {
			for key, r := range merged {
				if r.time().Before(end) {
					write(r.encode())
					delete(merged, key)
				}
			}
		}
		var newest time.Time
		readRecords(f, newDecoder(), anyService, func(r *record) {
			start := r.time().Truncate(step)
			if start.After(newest) {
				flushBefore(start.Add(-step)) // the last requests of a step arrive during the next
				newest = start
			}
			r.unix = start.Unix()
			if merged[r.recordKey] == nil {
				merged[r.recordKey] = &record{recordKey: r.recordKey}
			}
			merged[r.recordKey].add(r)
		})
		flushBefore(newest.Add(step))
	}
}

// thinRequests makes room in the oldest hours, at the expense of the services with the most requests in them.
func (a *Archive) thinRequests(now time.Time) error {
	for _, hour := range a.requests.HoursBetween(time.Time{}, now.Truncate(time.Hour)) {
		if a.requests.Bytes() <= a.thinningBytes {
			break
		}
		if err := a.requests.Rewrite(hour, thinnedForm, thin); err != nil {
			return err
		}
	}
	return nil
}

func thin(f hourFile, write func([]byte)) {
	type kind struct {
		usage.RouteKey
		status int
	}
	var kept []*usage.LoggedRequest
	last := map[kind]*usage.LoggedRequest{}
	counts := map[string]int{} // by service ID
	f.Read(func(text []byte) {
		nextField(&text)
		var r usage.LoggedRequest
		if json.Unmarshal(text, &r) != nil {
			return
		}
		k := kind{usage.RouteKey{ServiceID: r.ServiceID, Route: r.Route}, r.Status}
		counts[r.ServiceID]++
		if last[k] != nil && counts[r.ServiceID] > thinnedRequests {
			last[k].Omitted += 1 + r.Omitted
			return
		}
		last[k] = &r
		kept = append(kept, &r)
	})
	for _, r := range kept {
		write(encodeRequest(*r))
	}
}
