package tasktemplate

import (
	"fmt"
	"strings"
	"text/template"

	"shoal/internal/apierr"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
)

// ExpandSpec returns a copy of the container spec with its templates filled in:
// hostname, values of the environment, and of mounts the source, target,
// volume labels and driver options.
func (s Scope) ExpandSpec(spec *swarm.ContainerSpec) (*swarm.ContainerSpec, error) {
	c := *spec
	e := expander{Scope: s}
	c.Hostname = e.text("Hostname", spec.Hostname)
	c.Env = make([]string, len(spec.Env))
	for i, kv := range spec.Env {
		if k, v, ok := strings.Cut(kv, "="); ok {
			kv = k + "=" + e.text("Env", v)
		}
		c.Env[i] = kv
	}
	c.Mounts = make([]mount.Mount, len(spec.Mounts))
	for i, m := range spec.Mounts {
		c.Mounts[i] = e.mount(m)
	}
	return &c, e.err
}

// expander keeps the first error, so that the fields read as one list.
type expander struct {
	Scope
	err error
}

func (e *expander) text(field, text string) string {
	out, err := e.Expand(text)
	if err != nil && e.err == nil {
		e.err = apierr.At(field, fmt.Errorf("expanding %s failed: %w", strings.ToLower(field), err)) // Swarm's wording
	}
	return out
}

func (e *expander) mount(m mount.Mount) mount.Mount {
	m.Source = e.text("Mounts", m.Source)
	m.Target = e.text("Mounts", m.Target)
	if m.VolumeOptions == nil {
		return m
	}
	v := *m.VolumeOptions
	v.Labels = e.values(v.Labels)
	if v.DriverConfig != nil {
		d := *v.DriverConfig
		d.Options = e.values(d.Options)
		v.DriverConfig = &d
	}
	m.VolumeOptions = &v
	return m
}

func (e *expander) values(in map[string]string) map[string]string {
	if in == nil {
		return nil
	}
	out := make(map[string]string, len(in))
	for k, v := range in {
		out[k] = e.text("Mounts", v)
	}
	return out
}

// PayloadFuncs are the lookups that a templated secret or config may call. They
// may be nil if the template is only parsed.
type PayloadFuncs struct {
	Env            func(name string) string
	Secret, Config func(target string) (string, error)
}

// ParsePayload parses the data of a templated secret or config.
func ParsePayload(text string, f PayloadFuncs) (*template.Template, error) {
	return template.New("").Option("missingkey=error").Funcs(template.FuncMap{
		"join": func(separator string, parts ...string) string { return strings.Join(parts, separator) },
		"env":  f.Env, "secret": f.Secret, "config": f.Config,
	}).Parse(text)
}
