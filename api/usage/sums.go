package usage

import (
	"cmp"
	"slices"
	"time"
)

// Histogram has pairs of a value and how often it occurred, sorted by value.
type Histogram [][2]int64

// Observe adds count occurrences of value.
func (h *Histogram) Observe(value, count int64) {
	i, found := slices.BinarySearchFunc(*h, value, func(pair [2]int64, value int64) int { return cmp.Compare(pair[0], value) })
	if !found {
		*h = slices.Insert(*h, i, [2]int64{value, 0})
	}
	(*h)[i][1] += count
}

// Add adds other to h.
func (h *Histogram) Add(other Histogram) {
	for _, pair := range other {
		h.Observe(pair[0], pair[1])
	}
}

// RequestSums count requests. Unlike RequestFigures, they can be added over time and over nodes.
type RequestSums struct {
	Count    int64     `json:"count,omitempty"`
	Failures int64     `json:"failures,omitempty"`
	Held     int64     `json:"held,omitempty"`
	Latency  Histogram `json:"latency,omitempty"` // by the buckets of Counts.Latency
}

// Observe adds a request.
func (s *RequestSums) Observe(latency time.Duration, failed, held bool) {
	s.Count++
	if failed {
		s.Failures++
	}
	if held {
		s.Held++
	}
	s.Latency.Observe(int64(bucketOf(latency)), 1)
}

// Add adds other to s.
func (s *RequestSums) Add(other RequestSums) {
	s.Count += other.Count
	s.Failures += other.Failures
	s.Held += other.Held
	s.Latency.Add(other.Latency)
}

// Figures describes the requests of a period.
func (s RequestSums) Figures(period time.Duration) RequestFigures {
	return RequestFigures{
		Count: s.Count, Failures: s.Failures, Held: s.Held, PerSecond: float64(s.Count) / max(period, time.Second).Seconds(),
		P50: s.percentile(50), P95: s.percentile(95), P99: s.percentile(99),
	}
}

func (s RequestSums) percentile(percent int64) time.Duration {
	var seen int64
	for _, pair := range s.Latency {
		seen += pair[1]
		if 100*seen >= percent*s.Count {
			return bucketEnd(int(pair[0]))
		}
	}
	return 0
}

// Samples sums measurements of CPU and memory, each of one task or host during one Resolution.
type Samples struct {
	Count         int64 `json:"count,omitempty"`
	MicroCPUs     int64 `json:"microCPUs,omitempty"`
	MemoryKiB     int64 `json:"memoryKiB,omitempty"`
	PeakMicroCPUs int64 `json:"peakMicroCPUs,omitempty"`
	PeakMemoryKiB int64 `json:"peakMemoryKiB,omitempty"`
}

// OneSample returns the sum of one measurement.
func OneSample(a Amount) Samples {
	cpu := a.NanoCPUs / 1e3
	memory := a.MemoryBytes >> 10
	return Samples{Count: 1, MicroCPUs: cpu, MemoryKiB: memory, PeakMicroCPUs: cpu, PeakMemoryKiB: memory}
}

// Add adds other to s.
func (s *Samples) Add(other Samples) {
	s.Count += other.Count
	s.MicroCPUs += other.MicroCPUs
	s.MemoryKiB += other.MemoryKiB
	s.PeakMicroCPUs = max(s.PeakMicroCPUs, other.PeakMicroCPUs)
	s.PeakMemoryKiB = max(s.PeakMemoryKiB, other.PeakMemoryKiB)
}

// Per divides the sums by n, which must be positive.
func (s Samples) Per(n int64) Amount {
	return Amount{NanoCPUs: s.MicroCPUs / n * 1e3, MemoryBytes: s.MemoryKiB / n << 10}
}

// Peak returns the highest measurements.
func (s Samples) Peak() Amount {
	return Amount{NanoCPUs: s.PeakMicroCPUs * 1e3, MemoryBytes: s.PeakMemoryKiB << 10}
}

// HostSums has a sample for each Resolution in which a node's daemon was running.
type HostSums struct {
	Samples
	// CPUs is 0 if the host could not be measured.
	CPUs           int64 `json:"cpus,omitempty"`
	MemoryTotalKiB int64 `json:"memoryTotalKiB,omitempty"`
	DiskUsedKiB    int64 `json:"diskUsedKiB,omitempty"`
	DiskTotalKiB   int64 `json:"diskTotalKiB,omitempty"`
}

// Add adds other to s. It keeps the fuller disk.
func (s *HostSums) Add(other HostSums) {
	s.Samples.Add(other.Samples)
	s.CPUs = max(s.CPUs, other.CPUs)
	s.MemoryTotalKiB = max(s.MemoryTotalKiB, other.MemoryTotalKiB)
	if other.DiskTotalKiB > 0 && other.diskShare() >= s.diskShare() {
		s.DiskUsedKiB = other.DiskUsedKiB
		s.DiskTotalKiB = other.DiskTotalKiB
	}
}

func (s HostSums) diskShare() float64 {
	return float64(s.DiskUsedKiB) / float64(max(s.DiskTotalKiB, 1))
}

// Figures returns nil if the host was not measured.
func (s HostSums) Figures() *HostFigures {
	if s.Count == 0 || s.CPUs == 0 {
		return nil
	}
	return &HostFigures{
		Mean: s.Per(s.Count), Peak: s.Peak(), Capacity: Amount{NanoCPUs: s.CPUs * 1e9, MemoryBytes: s.MemoryTotalKiB << 10},
		DiskUsed: s.DiskUsedKiB << 10, DiskTotal: s.DiskTotalKiB << 10,
	}
}

// JoinPeriods sorts periods, and joins those that overlap or touch. It reuses the slice.
func JoinPeriods(periods []FailurePeriod) []FailurePeriod {
	slices.SortFunc(periods, func(a, b FailurePeriod) int { return a.Since.Compare(b.Since) })
	joined := periods[:0]
	for _, p := range periods {
		if len(joined) == 0 || p.Since.After(joined[len(joined)-1].Until) {
			joined = append(joined, p)
			continue
		}
		last := &joined[len(joined)-1]
		last.Requests += p.Requests
		last.Failures += p.Failures
		if p.Until.After(last.Until) {
			last.Until = p.Until
		}
	}
	return joined
}
