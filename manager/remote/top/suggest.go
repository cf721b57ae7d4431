package top

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/docker/go-units"

	"shoal/api/autoscale"
	"shoal/api/usage"
)

// The percentile and the margin are those of Kubernetes' VerticalPodAutoscaler.
const (
	cpuPercentile = 90
	marginPercent = 15
	cpuStep       = 1e7 // 0.01 CPUs; also the floor
	memoryStep    = 16 * units.MiB
	minMemory     = 32 * units.MiB
)

// suggest returns a reservation that fits the profiles of a service and its limit, or
// nil if they cover too little time. policy may be nil.
func suggest(profiles []usage.Profile, limit usage.Amount, policy *autoscale.Policy) (suggested *usage.Amount, observed time.Duration) {
	counts := map[int64]int{}
	var peak int64
	for _, p := range profiles {
		observed, peak = max(observed, p.Observed), max(peak, p.PeakMemory)
		for milliCPUs, n := range p.MilliCPUs {
			counts[milliCPUs] += n
		}
	}
	if observed < usage.MinObserved {
		return nil, observed
	}
	cpu := max(withMargin(percentile(counts, cpuPercentile)*1e6, cpuStep), cpuStep)
	memory := max(withMargin(peak, memoryStep), minMemory)
	suggested = &usage.Amount{NanoCPUs: min(cpu, cmp.Or(limit.NanoCPUs, cpu)), MemoryBytes: min(memory, cmp.Or(limit.MemoryBytes, memory))}
	// The autoscaler holds usage at a percentage of the reservation, so a suggestion
	// would lower the reservation, and with it the usage, again and again.
	if policy.Applies() {
		targets := policy.WithDefaults()
		if targets.CPU.Percent > 0 {
			suggested.NanoCPUs = 0
		}
		if targets.Memory.Percent > 0 {
			suggested.MemoryBytes = 0
		}
	}
	return suggested, observed
}

// percentile returns the smallest value that at least p percent of the samples do not exceed.
func percentile(counts map[int64]int, p int) int64 {
	var total, seen int
	for _, n := range counts {
		total += n
	}
	for _, value := range slices.Sorted(maps.Keys(counts)) {
		if seen += counts[value]; seen*100 >= total*p {
			return value
		}
	}
	return 0
}

// withMargin adds the margin and rounds up to a multiple of step.
func withMargin(n, step int64) int64 {
	return (n + n*marginPercent/100 + step - 1) / step * step
}
