package timeutil

import (
	"errors"
	"strconv"
	"strings"
	"time"

	timestamp "github.com/docker/docker/api/types/time"
)

// ParseDuration parses a duration of 0 or more that may start with days, such as 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	invalid := errors.New(`must be a duration such as "30s", "6h" or "7d"`)
	var days uint64
	if before, after, ok := strings.Cut(text, "d"); ok {
		var err error
		if days, err = strconv.ParseUint(before, 10, 16); err != nil {
			return 0, invalid
		}
		if text = after; text == "" {
			text = "0"
		}
	}
	d, err := time.ParseDuration(text)
	total := d + time.Duration(days)*24*time.Hour //nolint:gosec // 16 bits
	if err != nil || d < 0 || total < 0 {
		return 0, invalid
	}
	return total, nil
}

// ParseMoment parses the value of a flag such as --since: a duration before now, or what Docker accepts as a
// timestamp, also with a space before the hour. A time without a zone is in that of now.
func ParseMoment(text string, now time.Time) (time.Time, error) {
	if ago, err := ParseDuration(text); err == nil && text != "0" { // "0" is a Unix time
		return now.Add(-ago), nil
	}
	invalid := errors.New(`must be a duration such as "10m" or "3d", or a time such as "2006-01-02T15:04"`)
	asInTables := strings.NewReplacer(" UTC", "Z", " ", "T")
	unix, err := timestamp.GetTimestamp(asInTables.Replace(text), now)
	if err != nil || text == "" {
		return time.Time{}, invalid
	}
	seconds, nanoseconds, err := timestamp.ParseTimestamps(unix, 0)
	if err != nil {
		return time.Time{}, invalid
	}
	return time.Unix(seconds, nanoseconds), nil
}
