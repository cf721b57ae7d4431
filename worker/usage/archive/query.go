package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"time"

	"shoal/api/usage"
	"shoal/internal/apierr"
)

// maxPeriods is how many of a route's periods of failure are reported, so that a week of scattered errors stays small.
const maxPeriods = 100

func anyService(string) bool { return true }

func servicesOf(s usage.Selection) func(serviceID string) bool {
	if s.AllServices {
		return anyService
	}
	ids := make(map[string]bool, len(s.ServiceIDs))
	for _, id := range s.ServiceIDs {
		ids[id] = true
	}
	return func(serviceID string) bool { return ids[serviceID] }
}

func readRecords(f hourFile, d *decoder, wants func(serviceID string) bool, visit func(*record)) (isIntact bool) {
	return f.Read(func(text []byte) {
		if r := d.decode(text, wants); r != nil {
			visit(r)
		}
	})
}

// readHours passes the files to read, which reports whether one is intact. Its error is that of ctx.
func (a *Archive) readHours(ctx context.Context, dir *hourDir, hours []time.Time, read func(hourFile) bool) (isIntact bool, _ error) {
	select {
	case a.queries <- struct{}{}:
		defer func() { <-a.queries }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	isIntact = true
	for _, hour := range hours {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		f, err := dir.Open(hour)
		if err != nil {
			isIntact = isIntact && errors.Is(err, fs.ErrNotExist) // it has just expired
			continue
		}
		isIntact = read(f) && isIntact
		f.Close()
	}
	return isIntact, nil
}

// Figures sums the records of a range by step, by service and by route.
func (a *Archive) Figures(ctx context.Context, s usage.Selection) (usage.Archive, error) {
	isValid := s.Step >= usage.FineStep && s.Steps() >= 0 && s.Steps() <= usage.MaxPoints+1
	if !isValid {
		return usage.Archive{}, apierr.Invalid("invalid step %s for the range from %s to %s", s.Step, s.Since, s.Until)
	}
	sum := &summation{
		selection: s, wants: servicesOf(s), decoder: newDecoder(), routes: map[usage.RouteKey]*usage.RouteSums{},
		result: usage.Archive{Steps: make([]usage.StepSums, s.Steps()), Services: map[string]usage.ServiceSums{}},
	}
	isIntact, err := a.readHours(ctx, a.figures, a.figures.HoursBetween(s.Since, s.Until), sum.addFile)
	for _, route := range sum.routes {
		sum.result.Routes = append(sum.result.Routes, *route)
	}
	sum.result.Warnings = a.warnings(s.Since, isIntact)
	return sum.result, err
}

type summation struct {
	selection usage.Selection
	wants     func(serviceID string) bool
	decoder   *decoder
	result    usage.Archive
	routes    map[usage.RouteKey]*usage.RouteSums
}

// outcomes are the requests of one route in each minute of an hour.
type outcomes [60]struct{ requests, failures int64 }

func (s *summation) addFile(f hourFile) (isIntact bool) {
	step := usage.FineStep
	if f.Form() == coarseForm {
		step = usage.CoarseStep
	}
	var hour time.Time
	byRoute := map[usage.RouteKey]*outcomes{}
	isIntact = readRecords(f, s.decoder, s.wants, func(r *record) {
		at := r.time()
		if at.Before(s.selection.Since) || !at.Before(s.selection.Until) {
			return
		}
		s.add(r, at)
		if r.kind != routeRecord {
			return
		}
		if byRoute[r.RouteKey] == nil {
			byRoute[r.RouteKey] = &outcomes{}
		}
		hour = at.Truncate(time.Hour)
		minute := &byRoute[r.RouteKey][at.Truncate(step).Minute()]
		minute.requests += r.Requests.Count
		minute.failures += r.Requests.Failures
	})
	for key, minutes := range byRoute {
		route := s.routes[key]
		route.Failing = worstPeriods(usage.JoinPeriods(append(route.Failing, minutes.failing(hour, step)...)))
	}
	return isIntact
}

func (s *summation) add(r *record, at time.Time) {
	step := &s.result.Steps[at.Sub(s.selection.Since)/s.selection.Step]
	switch r.kind {
	case hostRecord:
		step.Host.Add(r.Host)
	case taskRecord:
		step.Tasks.Add(r.Tasks)
		service := s.result.Services[r.ServiceID]
		service.Add(usage.ServiceSums{Samples: r.Tasks, PeakAt: at})
		s.result.Services[r.ServiceID] = service
	case routeRecord:
		step.Requests.Add(r.Requests)
		if s.routes[r.RouteKey] == nil {
			s.routes[r.RouteKey] = &usage.RouteSums{RouteKey: r.RouteKey}
		}
		s.routes[r.RouteKey].Add(r.Requests)
	}
}

func (o *outcomes) failing(hour time.Time, step time.Duration) (periods []usage.FailurePeriod) {
	for i, minute := range o {
		if minute.failures > 0 && 100*minute.failures >= usage.FailingPercent*minute.requests {
			since := hour.Add(time.Duration(i) * time.Minute)
			periods = append(periods, usage.FailurePeriod{Since: since, Until: since.Add(step), Requests: minute.requests, Failures: minute.failures})
		}
	}
	return periods
}

// worstPeriods drops those with the fewest failures, except for the last, which the next hour may continue.
func worstPeriods(periods []usage.FailurePeriod) []usage.FailurePeriod {
	for len(periods) > maxPeriods {
		least := slices.MinFunc(periods[:len(periods)-1], func(a, b usage.FailurePeriod) int { return cmp.Compare(a.Failures, b.Failures) })
		periods = slices.DeleteFunc(periods, func(p usage.FailurePeriod) bool { return p == least })
	}
	return periods
}

// Profiles digests the samples of the week before until, by service ID.
func (a *Archive) Profiles(ctx context.Context, until time.Time) (map[string]usage.Profile, error) {
	profiles := map[string]usage.Profile{}
	d := newDecoder()
	add := func(r *record) {
		if r.kind != taskRecord || !r.time().Before(until) {
			return
		}
		p := profiles[r.ServiceID]
		if p.MilliCPUs == nil {
			p.MilliCPUs = map[int64]int{}
		}
		for _, pair := range r.milliCPUs {
			p.MilliCPUs[pair[0]] += int(pair[1])
		}
		p.PeakMemory = max(p.PeakMemory, r.Tasks.Peak().MemoryBytes)
		p.Observed += time.Duration(r.intervals) * usage.Resolution
		profiles[r.ServiceID] = p
	}
	hours := a.figures.HoursBetween(until.Add(-usage.Week), until)
	_, err := a.readHours(ctx, a.figures, hours, func(f hourFile) bool { return readRecords(f, d, anyService, add) })
	return profiles, err
}

// Requests returns the newest of the logged requests that match.
func (a *Archive) Requests(ctx context.Context, s usage.Selection) (usage.RequestLog, error) {
	var log usage.RequestLog
	if kept := a.requests.Hours(); len(kept) > 0 {
		log.KeptSince = kept[0]
	}
	wants := servicesOf(s)
	id := []byte(s.Log.ID)
	add := func(text []byte) {
		if !wants(string(nextField(&text))) || !bytes.Contains(text, id) {
			return
		}
		var r usage.LoggedRequest
		if json.Unmarshal(text, &r) != nil {
			return
		}
		isInRange := !r.Time.Before(s.Since) && r.Time.Before(s.Until)
		if isInRange && s.Log.Matches(r) {
			log.Requests = append(log.Requests, r)
		}
		if len(log.Requests) >= 2*usage.MaxLogEntries {
			log.KeepNewest()
		}
	}
	hours := a.requests.HoursBetween(s.Since, s.Until)
	slices.Reverse(hours)
	isIntact, err := a.readHours(ctx, a.requests, hours, func(f hourFile) bool {
		defer log.KeepNewest()
		return log.Truncated || f.Read(add) // once it is full, older hours add nothing
	})
	log.Warnings = a.warnings(s.Since, isIntact)
	return log, err
}
