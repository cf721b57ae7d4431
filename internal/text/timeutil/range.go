package timeutil

import (
	"net/url"
	"time"

	"shoal/internal/apierr"
)

// ParseRange reads the parameters since and until of a request as moments in UTC. One that is left out is zero.
func ParseRange(values url.Values, now time.Time) (since, until time.Time, err error) {
	if since, err = parseParameter(values, "since", now); err != nil {
		return since, until, err
	}
	until, err = parseParameter(values, "until", now)
	return since, until, err
}

func parseParameter(values url.Values, name string, now time.Time) (time.Time, error) {
	text := values.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	moment, err := ParseMoment(text, now.UTC())
	if err != nil {
		return moment, apierr.Invalid("invalid %s %.60q: %v", name, text, err)
	}
	return moment.UTC(), nil
}
