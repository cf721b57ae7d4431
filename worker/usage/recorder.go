package usage

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"shoal/api/usage"
	"shoal/internal/backoff"
	"shoal/internal/limit"
	"shoal/worker/usage/archive"
)

// weekProfiles digest the archive up to a time. They are not changed once they are published.
type weekProfiles struct {
	until    time.Time
	services map[string]usage.Profile // by ID
}

// recorder copies each completed interval to the archive.
type recorder struct {
	archive *archive.Archive
	week    atomic.Pointer[weekProfiles]
}

func newRecorder(cfg Config) *recorder {
	return &recorder{archive: archive.New(archive.Config{Dir: cfg.Dir, HasRoom: func() bool { return hasRoom(Disks(cfg.Dir)) }, Log: cfg.Log})}
}

// hasRoom leaves the space below which a manager refuses new objects.
func hasRoom(disks []usage.Disk) bool {
	return len(disks) == 0 || disks[0].Free >= limit.ManagerFreeSpace(disks[0].Total)
}

// record runs until ctx ends. It goes by the wall clock, and leaves a gap where that jumps ahead.
func (s *Sampler) record(ctx context.Context) {
	var maintainedHour time.Time
	// The tasks have no samples at the start of the first interval, so recording it would show too few of them.
	start := time.Now().Truncate(usage.Resolution)
	isFirst := true
	s.cpu.measure(s.cfg.Root)
	for {
		if hour := start.Truncate(time.Hour); !hour.Equal(maintainedHour) {
			maintainedHour = hour
			s.recorder.maintain(ctx, start)
		}
		wait := min(time.Until(start.Add(usage.Resolution)), usage.Resolution) // the clock may have been set back
		if backoff.Pause(ctx, wait) != nil {
			return
		}
		next := time.Now().Truncate(usage.Resolution)
		if next.Equal(start) { // the timer is slightly ahead of the wall clock
			continue
		}
		s.cpu.measure(s.cfg.Root)
		if !isFirst {
			s.recorder.archive.AddInterval(archive.Interval{Start: start, Host: hostSums(s.host()), Tasks: s.store.interval(start)})
		}
		isFirst = false
		start = next
	}
}

func (r *recorder) maintain(ctx context.Context, now time.Time) {
	r.archive.Maintain(now)
	if services, err := r.archive.Profiles(ctx, now); err == nil { // or else the daemon stops
		r.week.Store(&weekProfiles{until: now, services: services})
	}
}

// profiles adds the samples in memory to the digest of the earlier ones.
func (s *Sampler) profiles(now time.Time) map[string]usage.Profile {
	var week weekProfiles
	if s.recorder != nil && s.recorder.week.Load() != nil {
		week = *s.recorder.week.Load()
	}
	profiles := s.store.profiles(week.until, now)
	for id, earlier := range week.services {
		sum := usage.Profile{MilliCPUs: maps.Clone(earlier.MilliCPUs)}
		recent := profiles[id]
		for milliCPUs, n := range recent.MilliCPUs {
			sum.MilliCPUs[milliCPUs] += n
		}
		sum.PeakMemory = max(earlier.PeakMemory, recent.PeakMemory)
		sum.Observed = earlier.Observed + recent.Observed
		profiles[id] = sum
	}
	return profiles
}

// RecordRequests adds a batch of the proxy to the week that is kept in Config.Dir. A batch that comes again is ignored.
func (s *Sampler) RecordRequests(b usage.Batch) {
	if s.recorder != nil {
		s.recorder.archive.AddBatch(b)
	}
}
