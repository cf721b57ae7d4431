package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
	"shoal/internal/text/traefiklabel"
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
func (c *converter) features(p path, extensions types.Extensions, t extension.TaskBuilder) runspec.Features {
	if len(extensions) == 0 { // declaring the keys takes much memory in a large file
		return runspec.Features{}
	}
	return extension.Features(c.value(p, map[string]any(extensions)), t, resolver{c})
}

// taskExtensions converts the extensions that apply to a whole service.
func (c *converter) taskExtensions(p path, key string, t extension.TaskBuilder) {
	scope := extension.Scope{Secret: resolver{c}.Secret, Config: resolver{c}.Config, Service: func(v extension.Value) string {
		name := v.Text()
		if _, defined := c.p.Services[name]; defined {
			return c.scope(c.mainOf(name), "")
		} else if name == extension.Self {
			return t.Name
		} else if !strings.Contains(name, "_") {
			v.Fail("undefined service %s: use a service of this file, %q, or STACK_SERVICE for another stack", name, extension.Self)
		}
		return name
	}}
	keys := append(extension.Task(t.Run, strings.ToLower(strings.ReplaceAll(key, "_", "-"))), extension.Settings(&t.Settings, scope)...)
	extension.Read(keys, c.value(p, modelAt(c.model, p)))
	if t.Scheduling.IsZero() {
		t.Scheduling = nil
	}
	if !t.NetworkPolicy.Restricts() {
		t.NetworkPolicy = nil
	}
	if t.Traffic != nil && *t.Traffic == "" {
		t.Traffic = nil
	}
	if len(t.Routes) > 0 || hasRouteLabels(t.Labels) || hasRouteLabels(t.TaskTemplate.ContainerSpec.Labels) {
		extension.Read(extension.RouteOptions(&t.RouteOptions, scope), extension.New(resolver{c}, nil, c.model))
	}
	var stacks []string
	extension.Read(extension.Connect(&stacks), extension.New(resolver{c}, nil, c.model))
	extension.Read(extension.Connect(&stacks), c.value(p, modelAt(c.model, p)))
	stackspec.Connect(t.Service, stacks)
}

// clusterContext returns the value of x-context. With an anchor or a structure, the key is the user's own fragment.
func (c *converter) clusterContext() (name string) {
	_, isMapping := c.model[contextKey].(map[string]any)
	_, isList := c.model[contextKey].([]any)
	switch {
	case c.origin.anchored[contextKey]:
	case isMapping || isList:
		c.note(at(contextKey), "ignored; to select a cluster, give one name from 'shoal context ls'")
	default:
		extension.Read(extension.Context(&name), extension.New(resolver{c}, nil, c.model))
	}
	return name
}

// hasNodeRole reports whether a service mounts the disks of a CSI driver. taskExtensions checks the key.
func hasNodeRole(s types.ServiceConfig) bool {
	driver, _ := s.Extensions["x-csi"].(map[string]any)
	roles, _ := driver["roles"].([]any)
	return slices.Contains(roles, any(string(runspec.CSINode)))
}

func hasRouteLabels(labels map[string]string) bool {
	routes, _ := ingress.FromLabels(labels) // managers report the error
	return len(routes) > 0 || traefiklabel.Present(labels)
}

// mainOnlyKeys returns the keys that a sidecar must not have, as paths with slashes.
func mainOnlyKeys() []string {
	keys := strings.Fields("networks ports hostname domainname dns dns_search dns_opt extra_hosts mac_address")
	for _, k := range extension.ServiceKeys() {
		if k.OnService {
			keys = append(keys, strings.TrimPrefix(k.Name, "deploy."))
		}
		if k.Name != "" && k.Name != "x-shoal" && !strings.HasPrefix(k.Name, "deploy.update_config") { // those are only ignored
			keys = append(keys, strings.ReplaceAll(k.Name, ".", "/"))
		}
	}
	return keys
}
