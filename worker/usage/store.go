package usage

import (
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/api/usage"
	"shoal/worker/usage/archive"
)

// maxEnded bounds the history of a node whose tasks crash or finish in quick
// succession. A series takes at most 7 KiB.
const maxEnded = 1000

// store holds the series of a node's tasks. It is safe for concurrent use.
type store struct {
	mu      sync.Mutex
	series  map[string]*series // by task ID
	running map[string]bool
	ended   []string // oldest first
}

// setRunning starts the series of new tasks and closes those of tasks that ended.
func (s *store) setRunning(containers []Container, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.running
	s.running = make(map[string]bool, len(containers))
	for _, c := range containers {
		s.running[c.TaskID] = true
		if s.series[c.TaskID] == nil {
			s.series[c.TaskID] = &series{serviceID: c.ServiceID, slot: c.Slot}
		}
	}
	s.ended = slices.DeleteFunc(s.ended, func(id string) bool { return s.running[id] })
	for id := range before {
		switch {
		case s.running[id]:
		case len(s.series[id].points) == 0:
			delete(s.series, id)
		default:
			s.series[id].recent = nil
			s.ended = append(s.ended, id)
		}
	}
	for len(s.ended) > 0 {
		oldest := s.series[s.ended[0]]
		if oldest.expire(now); len(oldest.points) > 0 && len(s.ended) <= maxEnded {
			return
		}
		delete(s.series, s.ended[0])
		s.ended = s.ended[1:]
	}
}

func (s *store) record(c Container, r reading) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch t := s.series[c.TaskID]; {
	case !s.running[c.TaskID]:
	case c.Sidecar:
		t.sidecars.add(c.ID, r)
	default:
		t.add(t.sidecars.addTo(r))
	}
}

func (s *store) current(now time.Time) []usage.Task {
	s.mu.Lock()
	defer s.mu.Unlock()
	var tasks []usage.Task
	for _, id := range slices.Sorted(maps.Keys(s.running)) {
		if cpu, memory, ok := s.series[id].current(now); ok {
			tasks = append(tasks, usage.Task{ID: id, NanoCPUs: cpu, Memory: memory})
		}
	}
	return tasks
}

// history returns the samples of one service, or of all if serviceID is empty.
func (s *store) history(serviceID string, now time.Time) []usage.Series {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []usage.Series
	for _, id := range slices.Sorted(maps.Keys(s.series)) {
		t := s.series[id]
		if t.expire(now); len(t.points) == 0 || serviceID != "" && t.serviceID != serviceID {
			continue
		}
		samples := make([]usage.Sample, len(t.points))
		for i, p := range t.points {
			samples[i] = p.sample()
		}
		all = append(all, usage.Series{TaskID: id, ServiceID: t.serviceID, Slot: t.slot, Samples: samples})
	}
	return all
}

// interval returns the usage of each task in the interval that begins at start, by service ID.
func (s *store) interval(start time.Time) map[string][]usage.Amount {
	s.mu.Lock()
	defer s.mu.Unlock()
	tasks := map[string][]usage.Amount{}
	wanted := intervalOf(start)
	for _, t := range s.series {
		for _, p := range t.points[max(len(t.points)-2, 0):] { // the next interval may have begun
			if p.interval == wanted {
				sample := p.sample()
				tasks[t.serviceID] = append(tasks[t.serviceID], usage.Amount{NanoCPUs: sample.NanoCPUs, MemoryBytes: sample.MemoryBytes})
			}
		}
	}
	return tasks
}

// profiles digests the samples from since on, by service.
func (s *store) profiles(since, now time.Time) map[string]usage.Profile {
	s.mu.Lock()
	defer s.mu.Unlock()
	profiles := map[string]usage.Profile{}
	observed := map[string]*[maxPoints]bool{}
	for _, t := range s.series {
		if t.expire(now); len(t.points) == 0 {
			continue
		}
		profile, ok := profiles[t.serviceID]
		if !ok {
			profile.MilliCPUs, observed[t.serviceID] = map[int64]int{}, new([maxPoints]bool)
		}
		for _, p := range t.points {
			sample := p.sample()
			if sample.Time.Before(since) {
				continue
			}
			profile.MilliCPUs[archive.CPUBucket(sample.NanoCPUs)]++
			profile.PeakMemory = max(profile.PeakMemory, sample.MemoryBytes)
			if seen := &observed[t.serviceID][int(p.interval)%maxPoints]; !*seen {
				*seen = true
				profile.Observed += usage.Resolution
			}
		}
		profiles[t.serviceID] = profile
	}
	return profiles
}
