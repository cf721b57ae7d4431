package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/cli/compose/internal/extension"
	"shoal/cli/compose/internal/keytable"
	"shoal/cli/compose/internal/task"
)

// value returns what is at p, for the parsers of extensions.
func (c *converter) value(p path, raw any) extension.Value {
	return extension.New(resolver{c}, p.parts(), raw)
}

// resolver implements the interfaces of package extension.
type resolver struct{ c *converter }

func (r resolver) Fail(keys []string, message string) { r.c.fail(at(keys...), "%s", message) }

func (r resolver) Note(keys []string, message string) { r.c.note(at(keys...), "%s", message) }

func (r resolver) Secret(v extension.Value) string {
	key := v.Text()
	_, known := r.c.p.Secrets[key]
	f, _ := r.c.refer(at(v.Keys()...), types.FileReferenceConfig{Source: key}, known, r.c.secret(key))
	return f.name
}

func (r resolver) Config(v extension.Value) string {
	key := v.Text()
	_, known := r.c.p.Configs[key]
	f, _ := r.c.refer(at(v.Keys()...), types.FileReferenceConfig{Source: key}, known, r.c.config(key))
	return f.name
}

func (r resolver) Volume(v extension.Value) mount.Mount {
	m := mount.Mount{Type: mount.TypeVolume}
	r.c.volume(at(v.Keys()...), types.ServiceVolumeConfig{Source: v.Text(), Volume: &types.ServiceVolumeVolume{NoCopy: true}}, &m)
	return m
}

// features converts the extensions of one container of a task.
func (c *converter) features(p path, extensions types.Extensions, t task.Task) runspec.Features {
	return extension.Features(c.value(p, map[string]any(extensions)), t, resolver{c})
}

// taskExtensions converts the extensions that apply to a whole service.
func (c *converter) taskExtensions(p path, key string, t task.Task) {
	service := c.value(p, modelAt(c.model, p))
	t.Run.FSGroup, t.Endpoints = extension.FSGroup(service.Get("x-fs-group")), extension.Endpoints(service.Get("x-endpoints"))
	if service.Get("deploy").Get("x-identity").Choice("stable") != "" {
		t.Run.Identity = strings.ToLower(strings.ReplaceAll(key, "_", "-"))
	}
	t.Scheduling = extension.Scheduling(service.Get("deploy"), func(v extension.Value) string {
		name := v.Text()
		if _, defined := c.p.Services[name]; defined {
			return c.scope(c.mainOf(name), "")
		} else if name == extension.Self {
			return t.Name
		} else if !strings.Contains(name, "_") {
			v.Fail("undefined service %s: use a service of this file, %q, or STACK_SERVICE for another stack", name, extension.Self)
		}
		return name
	})
}

// checkExtensionPlaces reports extensions that have no effect where they are, or under that name.
func (c *converter) checkExtensionPlaces(p path) {
	places := map[path][]string{
		p:                                 append(extension.FeatureKeys(), "x-fs-group", "x-endpoints"),
		p.next("deploy"):                  {"x-identity", "x-order", "x-disruption"},
		p.next("deploy", "placement"):     {"x-affinity", "x-node-affinity", "x-tolerate"},
		p.next("deploy", "update_config"): {"x-partition", "x-retries"},
	}
	for place, allowed := range places {
		given, _ := modelAt(c.model, place).(map[string]any)
		for key := range given {
			if !strings.HasPrefix(key, "x-") || slices.Contains(allowed, key) {
				continue
			}
			for home, known := range places {
				if i := slices.IndexFunc(known, func(k string) bool { return keytable.Distance(key, k) <= 1 }); i >= 0 {
					c.note(place.next(key), "ignored; did you mean %s?", home.next(known[i]))
				}
			}
		}
	}
}
