package compose

import (
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api"
)

// settings converts the keys that become api.Settings.
func (c *converter) settings(p path, s types.ServiceConfig) api.Settings {
	out := c.extension(p, s.Extensions)
	out.DependsOn = c.dependencies(p, s)
	return out
}

// extension reads x-shoal of a service: what only shoal has.
func (c *converter) extension(p path, extensions types.Extensions) (out api.Settings) {
	given, ok := extensions["x-shoal"]
	if !ok || given == nil {
		return out
	}
	p = p.next("x-shoal")
	settings, ok := given.(map[string]any)
	if !ok {
		c.fail(p, "must be a mapping, such as {rebalance: auto}")
		return out
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if key != "rebalance" {
			c.fail(p.next(key), "unknown setting; the supported setting is rebalance")
			continue
		}
		word, _ := settings[key].(string)
		if !slices.Contains([]string{"auto", "advise", "off", "default"}, word) {
			c.fail(p.next(key), `%v is not allowed: use auto, advise, "off" or default`, settings[key])
		}
		if word == "default" {
			word = ""
		}
		out.Rebalance = &word
	}
	return out
}
