package validate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

// canonical gives equal specs one form: what JSON cannot tell apart (empty and
// absent lists and maps) is absent, and what has a default that Swarm shows is
// filled in. Empty structs stay where they were posted.
func canonical(spec *swarm.ServiceSpec) {
	dropEmpty(reflect.ValueOf(spec).Elem())
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	t := &spec.TaskTemplate
	if t.Runtime == "" {
		t.Runtime = swarm.RuntimeContainer
	}
	if c := t.ContainerSpec; c != nil && c.Isolation == "" {
		c.Isolation = container.IsolationDefault
	}
	canonicalContainer(t.ContainerSpec)
	if p := t.RestartPolicy; p != nil {
		p.Condition = cmp.Or(p.Condition, swarm.RestartPolicyConditionAny)
		if p.MaxAttempts == nil { // programs follow the pointer: Swarm never leaves it out
			p.MaxAttempts = new(uint64(0))
		}
	}
	canonicalMode(&spec.Mode)
	canonicalEndpoint(spec.EndpointSpec)
	// Clients of the time before 1.25 name networks here.
	if len(t.Networks) == 0 {
		t.Networks = spec.Networks //nolint:staticcheck // deprecated, and honoured
	}
	spec.Networks = nil //nolint:staticcheck // deprecated, and honoured
}

// canonicalContainer accepts the spellings that Swarm accepts.
func canonicalContainer(c *swarm.ContainerSpec) {
	if c == nil {
		return
	}
	c.Env = withoutBlanks(c.Env)
	if d := c.DNSConfig; d != nil {
		d.Search, d.Options = withoutBlanks(d.Search), withoutBlanks(d.Options)
	}
	for i := range c.Mounts {
		m := &c.Mounts[i]
		m.Type = cmp.Or(lower(m.Type), mount.TypeBind)
		if m.BindOptions != nil {
			m.BindOptions.Propagation = lower(m.BindOptions.Propagation)
		}
	}
}

func withoutBlanks(list []string) []string {
	if list = slices.DeleteFunc(list, func(s string) bool { return s == "" }); len(list) == 0 {
		return nil
	}
	return list
}

func lower[T ~string](word T) T { return T(strings.ToLower(string(word))) }

func canonicalMode(m *swarm.ServiceMode) {
	if job := m.ReplicatedJob; job != nil {
		if job.MaxConcurrent == nil {
			job.MaxConcurrent = new(uint64(1))
		}
		if job.TotalCompletions == nil {
			job.TotalCompletions = new(*job.MaxConcurrent)
		}
	}
	if m.Global != nil || m.GlobalJob != nil || m.ReplicatedJob != nil {
		return
	}
	if m.Replicated == nil {
		m.Replicated = &swarm.ReplicatedService{}
	}
	if m.Replicated.Replicas == nil {
		m.Replicated.Replicas = new(uint64(1))
	}
}

func canonicalEndpoint(e *swarm.EndpointSpec) {
	if e == nil {
		return
	}
	if e.Mode = lower(e.Mode); e.Mode == "" {
		e.Mode = swarm.ResolutionModeVIP
	}
	for i := range e.Ports {
		p := &e.Ports[i]
		p.Protocol, p.PublishMode = lower(p.Protocol), lower(p.PublishMode)
		if p.Protocol == "" {
			p.Protocol = swarm.PortConfigProtocolTCP
		}
		if p.PublishMode == "" {
			p.PublishMode = swarm.PortConfigPublishModeIngress
		}
	}
}

// dropEmpty sets every empty list and map inside v to nil.
func dropEmpty(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			dropEmpty(v.Elem())
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				dropEmpty(field)
			}
		}
	case reflect.Map:
		if v.Len() == 0 {
			v.SetZero()
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.SetZero()
		}
		for i := range v.Len() {
			dropEmpty(v.Index(i))
		}
	default: // a plain value
	}
}

// canonicalPlatforms writes them in lower case. Docker ignores the case, but workers of version 1.2.0 do not.
func canonicalPlatforms(r *runspec.Spec) {
	r.Platform = strings.ToLower(r.Platform)
	for _, containers := range [][]runspec.Container{r.InitContainers, r.Sidecars} {
		for i := range containers {
			containers[i].Platform = strings.ToLower(containers[i].Platform)
		}
	}
}

// CanonicalRun gives equal run specs one form; one that says nothing is none.
func CanonicalRun(r *runspec.Spec) *runspec.Spec {
	if r == nil {
		return nil
	}
	dropEmpty(reflect.ValueOf(r).Elem())
	for i := range r.Devices {
		d := &r.Devices[i]
		d.PathInContainer = cmp.Or(d.PathInContainer, d.PathOnHost)
		d.CgroupPermissions = cmp.Or(d.CgroupPermissions, "rwm")
	}
	for i, port := range r.ExposedPorts {
		if !strings.Contains(port, "/") {
			r.ExposedPorts[i] = port + "/tcp"
		}
	}
	canonicalPlatforms(r)
	canonicalNetworking(r)
	canonicalCSI(r)
	if reflect.ValueOf(*r).IsZero() {
		return nil
	}
	return r
}
