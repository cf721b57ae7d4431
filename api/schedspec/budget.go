package schedspec

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// maxCount bounds the number of tasks in a budget.
const maxCount = 1_000_000

// Validate checks that exactly one field is set, to a number or a percentage.
func (b Budget) Validate() error {
	if (b.MaxUnavailable == "") == (b.MinAvailable == "") {
		return errors.New("set either MaxUnavailable or MinAvailable")
	}
	_, err := scale(b.MaxUnavailable+b.MinAvailable, 0)
	return err
}

// Required returns how many of a service's tasks must stay available. Percentages are
// rounded up, as in Kubernetes. b must be valid.
func (b Budget) Required(replicas int) int {
	n, _ := scale(b.MaxUnavailable+b.MinAvailable, replicas)
	if b.MinAvailable != "" {
		return n
	}
	return max(replicas-n, 0)
}

// String returns the budget with the key that compose files use.
func (b Budget) String() string {
	if b.MinAvailable != "" {
		return "min_available=" + b.MinAvailable
	}
	return "max_unavailable=" + b.MaxUnavailable
}

func scale(text string, replicas int) (int, error) {
	digits, percent := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	switch {
	case err != nil || n < 0 || n > maxCount || percent && n > 100:
		return 0, fmt.Errorf("%q must be a number of tasks, or a percentage from 0%% to 100%%", text)
	case percent:
		return (n*replicas + 99) / 100, nil
	}
	return n, nil
}
