package volume

import (
	"errors"
	"maps"
	"strings"
)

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
