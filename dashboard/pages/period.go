package pages

import (
	"time"

	"shoal/api/usage"
)

// period is how far back the charts and lists of a page reach. It is the value of the parameter "period".
type period string

const (
	lastHour period = "hour"
	lastDay  period = "day"
	lastWeek period = "week"
)

// period returns the one in the URL, or else the default.
func (r request) period(otherwise period) period {
	switch p := period(r.FormValue("period")); p {
	case lastHour, lastDay, lastWeek:
		return p
	}
	return otherwise
}

func (p period) since() time.Time {
	length := map[period]time.Duration{lastHour: time.Hour, lastDay: 24 * time.Hour, lastWeek: usage.Week}[p]
	return time.Now().Add(-length)
}

// Query selects the period in a URL.
func (p period) Query() string { return "?period=" + string(p) }

// Choices returns links to the same page with each period.
func (p period) Choices() []link {
	return mapped([]period{lastHour, lastDay, lastWeek}, func(choice period) link {
		return link{Text: "Last " + string(choice), URL: choice.Query(), Current: choice == p}
	})
}
