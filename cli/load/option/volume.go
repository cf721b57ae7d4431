package option

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/timeutil"
)

var sizePattern = lazyregexp.New(`^(\d+(?:\.\d+)?) ?(?:([kmgtp])i?)?b?$`)

// VolumeSize parses a positive size. Units are binary, as in Docker: 20G, 20GB, 20Gi
// and 20GiB are the same.
func VolumeSize(text string) (int64, error) {
	m := sizePattern.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, errors.New(`must be a size such as "500M" or "20G"`)
	}
	size, _ := strconv.ParseFloat(m[1], 64) // infinite if out of range
	if m[2] != "" {
		size *= math.Pow(units.KiB, float64(strings.Index("kmgtp", m[2])+1))
	}
	switch {
	case size < units.MiB:
		return 0, errors.New(`must be at least 1M; a number without a unit is in bytes`)
	case size > 1024*units.PiB:
		return 0, errors.New("must be at most 1024P")
	}
	return int64(size), nil
}

// LongDuration parses a duration of 0 or more that may start with days, such as 1d12h.
func LongDuration(text string) (time.Duration, error) { return timeutil.ParseDuration(text) }

// Owner checks a numeric UID[:GID]. Names would have to be looked up in the image.
func Owner(text string) (string, error) {
	for _, id := range strings.SplitN(text, ":", 2) {
		if _, err := strconv.ParseUint(id, 10, 32); err != nil {
			return "", errors.New(`must be a numeric UID or UID:GID, such as "999:999"`)
		}
	}
	return text, nil
}

// ShellCommand returns the arguments that run a command line, or nil for an empty one.
func ShellCommand(line string) []string {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	return []string{"sh", "-c", line}
}
