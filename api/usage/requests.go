package usage

import (
	"math"
	"slices"
	"time"
)

// RecentWindow is the period of Requests.Recent.
const RecentWindow = 10 * time.Second

// StallTime is shorter than the default monitor period of an update.
const StallTime = 2 * time.Second

// Requests are those that a node's proxy has sent to the tasks of one revision.
type Requests struct {
	ServiceID string `json:"serviceID"`
	// Revision is 0 for the requests that wait for a task, or have found none.
	Revision uint64 `json:"revision,omitempty"`
	InFlight int    `json:"inFlight,omitempty"`
	// Stalled are the requests in flight that have waited for their response header for over StallTime.
	Stalled uint64 `json:"stalled,omitempty"`
	// Total only grows while the revision has tasks, unless the daemon restarts,
	// or the service has no other revision and has been idle for ten minutes.
	Total  Counts `json:"total,omitzero"`
	Recent Counts `json:"recent,omitzero"`
	// Open has the requests of Total.Trial that have not ended, without WebSockets and event streams.
	Open Ages `json:"open,omitempty"`
}

// Counts are the outcomes of requests. Copies share Latency, which only Observe and Add change in place.
type Counts struct {
	Requests uint64 `json:"requests,omitempty"`
	// Failures are responses with a 5xx status or a gRPC server error, and requests without a complete response.
	// A body can break off long after its request was counted, so a period may have more failures than requests.
	Failures uint64 `json:"failures,omitempty"`
	// Unanswered are requests whose client waited for at least a second, and left before the response header.
	Unanswered uint64 `json:"unanswered,omitempty"`
	// Latency is a histogram of the time to the response header. Bucket i ends at 2^(i/8) ms.
	Latency []uint64 `json:"latency,omitempty"`
	Trial   Trial    `json:"trial,omitzero"`
}

const (
	bucketsPerDoubling = 8   // each is 9% wider than the one before
	lastBucket         = 128 // has all that took more than a minute
)

func bucketOf(d time.Duration) int {
	milliseconds := max(float64(d)/float64(time.Millisecond), 1)
	return min(int(math.Ceil(bucketsPerDoubling*math.Log2(milliseconds))), lastBucket)
}

func bucketEnd(i int) time.Duration {
	return time.Duration(math.Exp2(float64(i)/bucketsPerDoubling) * float64(time.Millisecond))
}

func increment(buckets []uint64, i int) []uint64 {
	for len(buckets) <= i {
		buckets = append(buckets, 0)
	}
	buckets[i]++
	return buckets
}

func addBuckets(buckets, other []uint64) []uint64 {
	buckets = append(buckets, make([]uint64, max(len(other)-len(buckets), 0))...)
	for i, n := range other {
		buckets[i] += n
	}
	return buckets
}

func sumFrom(buckets []uint64, first int) (sum uint64) {
	for _, n := range buckets[min(first, len(buckets)):] {
		sum += n
	}
	return sum
}

// Empty reports whether nothing has been counted.
func (c Counts) Empty() bool {
	return c.Requests == 0 && c.Failures == 0 && c.Unanswered == 0 && c.Trial == Trial{}
}

// Observe adds a request.
func (c *Counts) Observe(latency time.Duration, failed bool) {
	c.Requests++
	if failed {
		c.Failures++
	}
	c.Latency = increment(c.Latency, bucketOf(latency))
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.Requests += other.Requests
	c.Failures += other.Failures
	c.Unanswered += other.Unanswered
	c.Latency = addBuckets(c.Latency, other.Latency)
	c.Trial.Add(other.Trial)
}

// Plus returns the sum, with a histogram of its own.
func (c Counts) Plus(other Counts) Counts {
	c.Latency = slices.Clone(c.Latency)
	c.Add(other)
	return c
}

// Since returns what was added after an earlier reading, or false if the counters were reset in between.
func (c Counts) Since(earlier Counts) (Counts, bool) {
	trial, continuous := c.Trial.since(earlier.Trial)
	if !continuous || c.Requests < earlier.Requests || c.Failures < earlier.Failures || len(c.Latency) < len(earlier.Latency) {
		return Counts{}, false
	}
	added := Counts{Requests: c.Requests - earlier.Requests, Failures: c.Failures - earlier.Failures, Latency: slices.Clone(c.Latency), Trial: trial}
	added.Unanswered = c.Unanswered - min(earlier.Unanswered, c.Unanswered)
	for i, n := range earlier.Latency {
		if added.Latency[i] < n {
			return Counts{}, false
		}
		added.Latency[i] -= n
	}
	return added, true
}

// Slower returns how many requests are certain to have taken longer than d.
func (c Counts) Slower(d time.Duration) (slow uint64) {
	return sumFrom(c.Latency, bucketOf(d)+1)
}

// P95 returns the end of the bucket with the 95th percentile, or 0 without requests.
func (c Counts) P95() time.Duration {
	var slower uint64
	for i, n := range slices.Backward(c.Latency) {
		slower += n
		if 20*slower > c.Requests {
			return bucketEnd(i)
		}
	}
	return 0
}

// Seconds returns the sum of all latencies, each rounded to the end of its bucket.
func (c Counts) Seconds() (sum float64) {
	for i, n := range c.Latency {
		sum += float64(n) * bucketEnd(i).Seconds()
	}
	return sum
}
