package usage

import (
	"math"
	"slices"
	"time"

	"shoal/api/usage"
	"shoal/worker/engine"
)

const (
	// meanWindow is the time over which the current CPU usage is averaged.
	meanWindow = 6 * time.Second
	// maxAge is how long a reading counts as current. It allows for one failed engine call.
	maxAge    = 15 * time.Second
	maxPoints = int(usage.Retention / usage.Resolution)
)

type reading struct {
	engine.Stats
	at time.Time
}

// point is a usage.Sample in 12 bytes.
type point struct {
	interval  uint32 // Unix time in units of usage.Resolution
	cpus      float32
	memoryKiB uint32
}

func intervalOf(t time.Time) uint32 {
	return uint32(t.Unix() / int64(usage.Resolution.Seconds())) //nolint:gosec // fits until the year 3331
}

func (p point) sample() usage.Sample {
	return usage.Sample{
		Time:     time.Unix(int64(p.interval)*int64(usage.Resolution.Seconds()), 0).UTC(),
		NanoCPUs: int64(math.Round(float64(p.cpus)*1e6)) * 1e3, MemoryBytes: int64(p.memoryKiB) << 10,
	}
}

// series holds the measurements of one task.
type series struct {
	serviceID string
	slot      int
	recent    []reading // spans meanWindow
	base      reading   // the last reading before the newest point
	points    []point
	sidecars  sidecars
}

// sidecars sums the usage of a task's sidecars.
type sidecars struct {
	last map[string]reading // by container ID
	cpu  time.Duration      // since the first reading of each, so that a new one causes no spike
}

func (s *sidecars) add(id string, r reading) {
	if previous, ok := s.last[id]; ok {
		s.cpu += max(r.CPU-previous.CPU, 0)
	} else if s.last == nil {
		s.last = map[string]reading{}
	}
	s.last[id] = r
}

func (s *sidecars) addTo(main reading) reading {
	main.CPU += s.cpu
	for _, r := range s.last {
		if main.at.Sub(r.at) <= maxAge {
			main.Memory += r.Memory
		}
	}
	return main
}

func cpusBetween(from, to reading) float64 {
	return float64(to.CPU-from.CPU) / float64(to.at.Sub(from.at))
}

func (s *series) add(r reading) {
	if len(s.recent) == 0 {
		s.recent, s.base = append(s.recent, r), r
		return
	}
	previous := s.recent[len(s.recent)-1]
	switch {
	case !r.at.After(previous.at):
		return
	case r.CPU < previous.CPU, r.at.Sub(previous.at) > 2*maxAge: // restarted, or the mean would hide a gap
		s.recent, s.base = append(s.recent[:0], r), r
		return
	}
	s.recent = append(s.recent, r)
	for len(s.recent) > 2 && r.at.Sub(s.recent[1].at) > meanWindow-period/2 {
		s.recent = slices.Delete(s.recent, 0, 1)
	}
	s.record(previous, r)
}

// record updates the point of r's interval.
func (s *series) record(previous, r reading) {
	interval := intervalOf(r.at)
	if n := len(s.points); n == 0 || s.points[n-1].interval != interval {
		s.expire(r.at)
		s.points, s.base = append(s.points, point{interval: interval}), previous
	}
	p := &s.points[len(s.points)-1]
	p.cpus = float32(cpusBetween(s.base, r))
	p.memoryKiB = max(p.memoryKiB, uint32(min(r.Memory>>10, math.MaxUint32))) //nolint:gosec // clamped
}

// expire drops the points that are older than the retention, or in the future
// because the clock was set back.
func (s *series) expire(now time.Time) {
	newest := intervalOf(now)
	s.points = slices.DeleteFunc(s.points, func(p point) bool { return p.interval > newest || int(newest-p.interval) >= maxPoints })
}

// current returns the latest usage, unless it is unknown or out of date.
func (s *series) current(now time.Time) (nanoCPUs, memory int64, ok bool) {
	if len(s.recent) < 2 {
		return 0, 0, false
	}
	last := s.recent[len(s.recent)-1]
	return int64(math.Round(cpusBetween(s.recent[0], last) * 1e9)), last.Memory, now.Sub(last.at) <= maxAge
}
