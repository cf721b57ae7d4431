package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"

	"shoal/cli/localfile"
)

func duration(d *types.Duration) *time.Duration {
	if d == nil {
		return nil
	}
	return new(time.Duration(*d))
}

// image is the reference that tasks run.
func (c *converter) image(p path, key string, s types.ServiceConfig) string {
	name := s.Image
	switch {
	case s.Build != nil:
		name = cmp.Or(name, strings.ToLower(c.stack+"-"+key))
		c.build(p.next("build"), key, name, s)
	case name == "" && s.Provider != nil: // refused for that
		return ""
	case name == "":
		c.fail(p, "either image or build is required")
		return ""
	}
	if _, err := reference.ParseNormalizedNamed(name); err != nil {
		c.fail(p.next("image"), "invalid image name %q: %v", name, err)
	}
	return name
}

// hosts are lines as in hosts(5). compose-go keeps no order; the model has it.
func (c *converter) hosts(p path, s types.ServiceConfig) []string {
	out := make([]string, 0, len(s.ExtraHosts))
	given := list(modelAt(c.model, p.next("extra_hosts")))
	for _, e := range given {
		host, _, _ := strings.Cut(strings.ReplaceAll(fmt.Sprint(e), "=", ":"), ":")
		for _, ip := range s.ExtraHosts[host] {
			if line := ip + " " + host; !slices.Contains(out, line) {
				out = append(out, line)
			}
		}
	}
	if given == nil {
		for _, host := range slices.Sorted(maps.Keys(s.ExtraHosts)) {
			for _, ip := range s.ExtraHosts[host] {
				out = append(out, ip+" "+host)
			}
		}
	}
	return out
}

func modelAt(v any, p path) any {
	for _, part := range p.parts() {
		m, _ := v.(map[string]any)
		v = m[part]
	}
	return v
}

func (c *converter) health(p path, h *types.HealthCheckConfig) *container.HealthConfig {
	switch {
	case h == nil:
		return nil
	case h.Disable && len(h.Test) > 0:
		c.fail(p, "disable conflicts with test: remove one")
		return nil
	case h.Disable:
		return &container.HealthConfig{Test: []string{"NONE"}}
	case len(h.Test) > 0 && !slices.Contains([]string{"NONE", "CMD", "CMD-SHELL"}, h.Test[0]):
		c.fail(p.next("test"), `the list must start with "CMD", "CMD-SHELL" or "NONE", not %q`, h.Test[0])
	}
	out := &container.HealthConfig{Test: h.Test}
	for _, f := range []struct {
		key  string
		from *types.Duration
		to   *time.Duration
	}{{"interval", h.Interval, &out.Interval}, {"timeout", h.Timeout, &out.Timeout}, {"start_period", h.StartPeriod, &out.StartPeriod}, {"start_interval", h.StartInterval, &out.StartInterval}} {
		if f.from == nil {
			continue
		}
		*f.to = time.Duration(*f.from)
		if *f.to < 0 || *f.to > 0 && *f.to < time.Millisecond {
			c.fail(p.next(f.key), "%v is too short: the minimum is 1ms", *f.to)
		}
	}
	if h.Retries != nil {
		out.Retries = int(min(*h.Retries, 1<<31)) //nolint:gosec // bounded
	}
	return out
}

// environment has the service's files read, and what has no value taken from
// the variables here; if they lack it, the bare name stays, as in Docker.
func (c *converter) environment(p path, s types.ServiceConfig) (out []string) {
	given := maps.Clone(s.Environment).Resolve(c.in.lookup)
	found := given.ToMapping()
	for _, f := range s.EnvFiles {
		differing, err := c.envFile(f, found)
		if err != nil && (bool(f.Required) || !errors.Is(err, localfile.ErrMissing)) {
			c.failAt(p.next("env_file"), filepath.Base(f.Path), "%s: %v", c.in.short(f.Path), err)
			return nil
		}
		if err == nil {
			c.in.recordEnvFiles(f.Path)
		}
		c.noteEnvFile(p.next("env_file"), f.Path, differing)
	}
	for name, value := range found.ToMappingWithEquals().OverrideBy(given) {
		switch {
		case name == "" || strings.Contains(name, "\x00"):
			c.fail(p.next("environment"), "variable name is empty: use NAME=VALUE")
		case value == nil:
			out = append(out, name)
		default:
			out = append(out, name+"="+c.escapeForeignTemplate(p.next("environment"), name, *value))
		}
	}
	slices.Sort(out)
	return out
}

func (c *converter) labels(p path, s types.ServiceConfig) types.Labels {
	found := types.Mapping{}
	for _, name := range s.LabelFiles {
		if _, err := c.variables(name, "", found, found.Resolve); err != nil {
			c.failAt(p.next("label_file"), filepath.Base(name), "%s: %v", c.in.short(name), err)
			return nil
		}
	}
	maps.Copy(found, s.Labels)
	return types.Labels(found)
}
