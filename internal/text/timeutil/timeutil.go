// Package timeutil reads time zones, and reads and writes durations and times.
package timeutil

import (
	"fmt"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for hosts without zoneinfo files
)

// zones caches locations, because labels are parsed wherever they are read.
var zones sync.Map //nolint:gochecknoglobals // a cache of immutable values

// LoadZone returns the location with an IANA name. It refuses the host's own zone,
// which differs between managers.
func LoadZone(name string) (*time.Location, error) {
	cached, _ := zones.Load(name)
	if zone, ok := cached.(*time.Location); ok {
		return zone, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" || name == "localtime" {
		return nil, fmt.Errorf("unknown time zone %.60q: use an IANA name, such as Europe/Berlin or UTC", name)
	}
	zones.Store(name, zone)
	return zone, nil
}

// FormatDuration omits trailing zero units: "5m" instead of "5m0s".
func FormatDuration(d time.Duration) string {
	switch text := d.String(); {
	case d != 0 && d%time.Hour == 0:
		return strings.TrimSuffix(text, "0m0s")
	case d != 0 && d%time.Minute == 0:
		return strings.TrimSuffix(text, "0s")
	default:
		return text
	}
}
