package command

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/text/shellword"
)

// FuncValue is a Value that only parses. Do not use it for a flag whose value is read back, as the daemon's are.
type FuncValue func(string) error

// Set implements Value.
func (v FuncValue) Set(s string) error { return v(s) }
func (FuncValue) String() string       { return "" }

// text is any string.
type text string

func (t *text) Set(s string) error { *t = text(s); return nil }
func (t *text) String() string     { return string(*t) }

// toggle is true or false.
type toggle bool

func (t *toggle) Set(s string) error {
	b, err := strconv.ParseBool(s)
	if err != nil {
		return errors.New("not a boolean")
	}
	*t = toggle(b)
	return nil
}
func (t *toggle) String() string { return strconv.FormatBool(bool(*t)) }

// choice is one of a few words.
type choice struct {
	p     *string
	words []string
}

func (c *choice) Set(s string) error {
	if slices.Contains(c.words, s) {
		*c.p = s
		return nil
	}
	return fmt.Errorf("must be one of %s", QuoteAll(c.words))
}

func (c *choice) String() string {
	if c.p == nil {
		return ""
	}
	return *c.p
}

// QuoteAll returns a comma-separated list of quoted words.
func QuoteAll(words []string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = strconv.Quote(w)
	}
	return strings.Join(quoted, ", ")
}

// Count is a whole number of 0 or more.
type Count uint64

// Set implements Value.
func (c *Count) Set(s string) error {
	v, err := strconv.ParseUint(s, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange) || err == nil && v > math.MaxInt64:
		return errors.New("must be at most 9223372036854775807")
	case err != nil:
		return errors.New("must be an integer of 0 or more")
	}
	*c = Count(v)
	return nil
}
func (c *Count) String() string { return strconv.FormatUint(uint64(*c), 10) }

// Integer is a whole number between two bounds.
type Integer struct {
	P        *int64
	Min, Max int64
}

// Set implements Value.
func (i *Integer) Set(s string) error {
	v, err := strconv.ParseInt(s, 10, 64)
	if err != nil || v < i.Min || v > i.Max {
		if i.Max == math.MaxInt64 {
			return fmt.Errorf("must be an integer of %d or more", i.Min)
		}
		return fmt.Errorf("must be an integer from %d to %d", i.Min, i.Max)
	}
	*i.P = v
	return nil
}

func (i *Integer) String() string {
	if i.P == nil {
		return ""
	}
	return strconv.FormatInt(*i.P, 10)
}

// Ratio is a number from 0 to 1.
type Ratio float32

// Set implements Value.
func (r *Ratio) Set(s string) error {
	v, err := strconv.ParseFloat(s, 32)
	if err != nil || math.IsNaN(v) || v < 0 || v > 1 {
		return errors.New("must be a number from 0 to 1")
	}
	*r = Ratio(v)
	return nil
}
func (r *Ratio) String() string { return strconv.FormatFloat(float64(*r), 'g', -1, 32) }

// Span is a duration of 0 or more; one that is not 0 is at least least.
type Span struct {
	P     *time.Duration
	Least time.Duration
}

// Set implements Value.
func (d *Span) Set(s string) error {
	v, err := time.ParseDuration(s)
	switch {
	case err != nil:
		return errors.New(`must be a duration such as "500ms", "10s" or "1m30s"`)
	case v < 0:
		return errors.New("duration cannot be negative")
	case v != 0 && v < d.Least:
		return fmt.Errorf("must be 0 or at least %s", d.Least)
	}
	*d.P = v
	return nil
}

func (d *Span) String() string {
	if d.P == nil || *d.P == 0 {
		return ""
	}
	return d.P.String()
}

// Words is a string split as a shell would.
type Words []string

// Set implements Value.
func (w *Words) Set(s string) error {
	split, err := SplitWords(s)
	if err != nil {
		return err
	}
	*w = split
	return nil
}
func (w *Words) String() string { return strings.Join(*w, " ") }

// SplitWords splits at blanks outside of quotes; a backslash takes the next
// character literally except inside single quotes.
func SplitWords(s string) ([]string, error) { return shellword.SplitFlag(s) }

// KeyOf is the part before "=".
func KeyOf(s string) string {
	k, _, _ := strings.Cut(s, "=")
	return k
}

// ValidateKey rejects an empty flag value.
func ValidateKey(s string) (string, error) {
	if strings.TrimSpace(s) == "" {
		return "", errors.New("must not be empty")
	}
	return s, nil
}
