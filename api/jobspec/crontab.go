package jobspec

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/robfig/cron/v3"
)

// parseCrontab adds to the library what crontab allows: Sunday as day 7.
func parseCrontab(expression string) (cron.Schedule, error) {
	if fields := strings.Fields(expression); len(fields) >= 5 && !strings.HasPrefix(expression, "@") {
		items := strings.Split(fields[len(fields)-1], ",")
		for i, item := range items {
			items[i] = sundayAsZero(item)
		}
		fields[len(fields)-1] = strings.Join(items, ",")
		expression = strings.Join(fields, " ")
	}
	parser := cron.NewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)
	schedule, err := parser.Parse(expression)
	if err == nil {
		return schedule, nil
	}
	// The library's errors are only text.
	if rest, ok := strings.CutPrefix(err.Error(), "failed to parse int from "); ok {
		word, _, _ := strings.Cut(rest, ": strconv.")
		return nil, fmt.Errorf("%.60q is not a valid number or name in its field (L, W and # are not supported)", word)
	}
	return nil, errors.New(strings.Replace(err.Error(), "maximum (6)", "maximum (7)", 1))
}

// sundayAsZero turns a weekday, or a range of them, that ends on day 7 into a list of
// days from 0 to 6. It returns any other item as it is.
func sundayAsZero(item string) string {
	span, stepText, stepped := strings.Cut(item, "/")
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		to = from
	}
	first, last, step := weekday(from), weekday(to), 1
	if first > 0 && strings.EqualFold(to, "sun") {
		last = 7
	}
	if stepped {
		step, _ = strconv.Atoi(stepText) // the library reports an invalid step
	}
	if last != 7 || first < 0 || first > last || step < 1 {
		return item
	}
	var days []string
	for day := first; day <= last; day += min(step, 8) {
		days = append(days, strconv.Itoa(day%7))
	}
	return strings.Join(days, ",")
}

// weekday returns the number of a day, or -1.
func weekday(text string) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return slices.Index([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, strings.ToLower(text))
}
