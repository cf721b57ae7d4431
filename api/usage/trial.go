package usage

import "time"

// Trial counts the requests that a canary's weight has assigned at random, so that both versions got the same
// kinds of requests. It is zero outside canary updates.
type Trial struct {
	// Started includes the requests that are still open. The other fields count a request when it ends.
	Started uint64 `json:"started,omitempty"`
	// Broken are responses whose body the task broke off. Counts.Failures includes them.
	Broken uint64 `json:"broken,omitempty"`
	// Abandoned are requests whose client left before the response was complete.
	Abandoned uint64 `json:"abandoned,omitempty"`
	// Rejected are responses with a 4xx status or a gRPC client error.
	Rejected uint64 `json:"rejected,omitempty"`
}

// Add adds other to t.
func (t *Trial) Add(other Trial) {
	t.Started += other.Started
	t.Broken += other.Broken
	t.Abandoned += other.Abandoned
	t.Rejected += other.Rejected
}

func (t Trial) since(earlier Trial) (Trial, bool) {
	if t.Started < earlier.Started || t.Broken < earlier.Broken || t.Abandoned < earlier.Abandoned || t.Rejected < earlier.Rejected {
		return Trial{}, false
	}
	return Trial{
		Started:   t.Started - earlier.Started,
		Broken:    t.Broken - earlier.Broken,
		Abandoned: t.Abandoned - earlier.Abandoned,
		Rejected:  t.Rejected - earlier.Rejected,
	}, true
}

// Ages is a histogram of how long requests have been open. Bucket i ends at 2^(i/8) s, and the last at 18 hours.
type Ages []uint64

func ageBucket(age time.Duration) int { return bucketOf(age / 1000) }

// With adds a request, and may change a in place, as append does.
func (a Ages) With(age time.Duration) Ages { return increment(a, ageBucket(age)) }

// Plus returns the sum in a new histogram.
func (a Ages) Plus(other Ages) Ages { return addBuckets(addBuckets(nil, a), other) }

// Older returns how many requests are certain to have been open for longer than age. All are older than 0.
func (a Ages) Older(age time.Duration) uint64 {
	if age == 0 {
		return sumFrom(a, 0)
	}
	return sumFrom(a, ageBucket(age)+1)
}
