package jobspec

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/timeutil"
)

// value is a field of a Policy. set checks the syntax; check also covers values
// that arrive as JSON. String returns "" for a field that is not set.
type value interface {
	fmt.Stringer
	set(text string) error
	check() error
}

type zone struct{ name *string }

func (z zone) String() string        { return *z.name }
func (z zone) set(text string) error { *z.name = text; return nil }
func (z zone) check() error          { _, err := timeutil.LoadZone(*z.name); return err }

// names are those of jobs, separated by commas.
type names struct{ list *[]string }

func (n names) String() string {
	if len(*n.list) == 0 {
		return ""
	}
	return cmp.Or(strings.Join(*n.list, ","), `""`)
}

func (n names) set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		*n.list = append(*n.list, strings.TrimSpace(name))
	}
	return nil
}

func (n names) check() error {
	if len(*n.list) > MaxAfter {
		return fmt.Errorf("%d jobs exceed the limit of %d", len(*n.list), MaxAfter)
	}
	for i, name := range *n.list {
		if name == "" || slices.Contains((*n.list)[:i], name) {
			return fmt.Errorf("invalid name %.80q: name each job once", name)
		}
	}
	return nil
}

type choice[T ~string] struct {
	word    *T
	allowed []T
}

func (c choice[T]) String() string        { return string(*c.word) }
func (c choice[T]) set(text string) error { *c.word = T(text); return nil }

func (c choice[T]) check() error {
	if !slices.Contains(c.allowed, *c.word) {
		return fmt.Errorf("invalid value %.60q: use one of %q", *c.word, c.allowed)
	}
	return nil
}

type toggle struct{ on *bool }

func (t toggle) check() error { return nil }

func (t toggle) String() string {
	if *t.on {
		return "true"
	}
	return ""
}

func (t toggle) set(text string) (err error) {
	if *t.on, err = strconv.ParseBool(text); err != nil {
		return errors.New("use true or false")
	}
	return nil
}

type count struct {
	n     **int
	limit int
}

func (c count) String() string {
	if *c.n == nil {
		return ""
	}
	return strconv.Itoa(**c.n)
}

func (c count) set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Errorf("use an integer from 0 to %d", c.limit)
	}
	*c.n = &n
	return nil
}

func (c count) check() error {
	if n := **c.n; n < 0 || n > c.limit {
		return fmt.Errorf("%d is out of range: use 0 to %d", n, c.limit)
	}
	return nil
}

type duration struct{ d *time.Duration }

func (d duration) String() string {
	if *d.d == 0 {
		return ""
	}
	return timeutil.FormatDuration(*d.d)
}

func (d duration) set(text string) (err error) {
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		text = fmt.Sprintf("%dh", 24*days)
	}
	if *d.d, err = time.ParseDuration(text); err != nil || *d.d <= 0 {
		return errors.New("use a positive duration, such as 30s, 15m, 2h or 7d, or omit it for the default")
	}
	return nil
}

func (d duration) check() error {
	if *d.d < time.Second || *d.d > maxDuration {
		return fmt.Errorf("%v is out of range: use 1s to 10 years", *d.d)
	}
	return nil
}

// durationRange is written as FIRST or FIRST..LAST.
type durationRange struct{ first, last duration }

func (r durationRange) String() string {
	if *r.last.d == 0 {
		return r.first.String()
	}
	return r.first.String() + ".." + r.last.String()
}

func (r durationRange) set(text string) error {
	first, last, found := strings.Cut(text, "..")
	if err := r.first.set(first); err != nil || !found {
		return err
	}
	return r.last.set(last)
}

func (r durationRange) check() error {
	if err := r.first.check(); err != nil || *r.last.d == 0 {
		return err
	}
	if *r.last.d < *r.first.d {
		return fmt.Errorf("%v ends below its start: use a range such as 10s..6m", r)
	}
	return r.last.check()
}
