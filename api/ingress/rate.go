package ingress

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const maxRate = 1_000_000

var errRate = errors.New("use up to 1000000 requests per period of up to 24h, such as 10/s, 100/m or 5/10s")

// Rate is a number of requests per period.
type Rate struct {
	Requests int
	Period   time.Duration
}

var ratePattern = regexp.MustCompile(`^(\d+) */ *([\d.]*)(ms|s|m|h)(?:ec|econd|in|inute|our)?$`)

func parseRate(text string) (Rate, error) {
	parts := ratePattern.FindStringSubmatch(text)
	if parts == nil {
		return Rate{}, errRate
	}
	period := parts[2] + parts[3]
	if parts[2] == "" {
		period = "1" + period
	}
	var r Rate
	r.Requests, _ = strconv.Atoi(parts[1]) // the result of an error is not valid
	r.Period, _ = time.ParseDuration(period)
	if !r.valid() {
		return Rate{}, errRate
	}
	return r, nil
}

func (r Rate) valid() bool {
	isWhole := r.Period > 0 && r.Period%time.Millisecond == 0
	return r.Requests > 0 && r.Requests <= maxRate && isWhole && r.Period <= 24*time.Hour
}

// String uses the largest unit that is exact.
func (r Rate) String() string {
	count := r.Period / time.Millisecond
	name := "ms"
	for _, unit := range []time.Duration{time.Second, time.Minute, time.Hour} {
		if r.Period%unit == 0 {
			count = r.Period / unit
			name = unit.String()[1:2]
		}
	}
	return strings.Replace(fmt.Sprintf("%d/%d%s", r.Requests, count, name), "/1"+name, "/"+name, 1)
}
