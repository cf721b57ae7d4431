package outbound

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter returns the wait that a response asks for, up to limit, or 0. The header has a date or seconds, of which
// Discord also sends fractions.
func RetryAfter(header http.Header, now time.Time, limit time.Duration) time.Duration {
	value := header.Get("Retry-After")
	if at, err := http.ParseTime(value); err == nil {
		return max(0, min(at.Sub(now), limit))
	}
	seconds, err := strconv.ParseFloat(value, 64)
	isPositive := err == nil && seconds > 0 // false for NaN
	if !isPositive {
		return 0
	}
	return time.Duration(min(seconds, limit.Seconds()) * float64(time.Second))
}
