package volume

import (
	"errors"
	"maps"
	"strconv"
	"strings"
	"time"

	"shoal/cli/option"
)

// sizeValue is a size in binary units.
type sizeValue struct{ bytes *int64 }

func (v sizeValue) Set(s string) (err error) {
	*v.bytes, err = option.VolumeSize(s)
	return err
}

func (v sizeValue) String() string {
	if v.bytes == nil || *v.bytes == 0 {
		return ""
	}
	return strconv.FormatInt(*v.bytes, 10)
}

// durationValue is a duration that may be given in days.
type durationValue struct{ duration *time.Duration }

func (v durationValue) Set(s string) (err error) {
	*v.duration, err = option.LongDuration(s)
	return err
}

func (v durationValue) String() string {
	if v.duration == nil || *v.duration == 0 {
		return ""
	}
	return v.duration.String()
}

// funcValue passes each value to a function.
type funcValue func(string) error

func (v funcValue) Set(s string) error { return v(s) }
func (funcValue) String() string       { return "" }

// pairs collects KEY=VALUE flags, and the keys to remove.
type pairs struct {
	added   map[string]string
	removed []string
}

func (p *pairs) add(s string) error {
	key, value, _ := strings.Cut(s, "=")
	if strings.TrimSpace(key) == "" {
		return errors.New("must be KEY or KEY=VALUE")
	}
	if p.added == nil {
		p.added = map[string]string{}
	}
	p.added[key] = value
	return nil
}

func (p *pairs) remove(key string) error {
	p.removed = append(p.removed, key)
	return nil
}

func (p *pairs) applyTo(old map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, old)
	for _, key := range p.removed {
		delete(out, key)
	}
	maps.Copy(out, p.added)
	return out
}
