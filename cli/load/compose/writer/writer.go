// Package writer converts a stack spec to a compose file.
package writer

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"go.yaml.in/yaml/v4"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/extension"
)

// writer makes a compose file of a stack. It gathers what services refer to.
type writer struct {
	stack   string
	volumes map[string]tree // by key
	outside struct{ networks, secrets, configs map[string]string }
	owned   struct{ networks, secrets, configs map[string]bool }
}

// Marshal returns the compose file of a stack.
func Marshal(stack string, spec stackspec.Spec) ([]byte, error) {
	w := &writer{stack: stack, volumes: map[string]tree{}}
	w.owned.networks, w.owned.secrets, w.owned.configs = map[string]bool{}, map[string]bool{}, map[string]bool{}
	w.outside.networks, w.outside.secrets, w.outside.configs = map[string]string{}, map[string]string{}, map[string]string{}
	for _, n := range spec.Networks {
		w.owned.networks[n.Name] = true
	}
	for _, c := range spec.Configs {
		w.owned.configs[c.Name] = len(c.Data) > 0
	}
	file := tree{{"name", stack}}
	services := tree{}
	for _, s := range spec.Services {
		key := strings.TrimPrefix(s.Name, stack+"_")
		services.put(key, w.service(s))
		services = append(services, w.sidecars(key, s, spec.Services)...)
	}
	file.add("services", services)
	if i := slices.IndexFunc(spec.Services, func(s stackspec.Service) bool { return len(s.RouteOptions) > 0 }); i >= 0 {
		file.extend(extension.RouteOptions(&spec.Services[i].RouteOptions, w.scope()))
	}
	file.add("networks", w.networks(spec.Networks))
	for _, c := range spec.Claims {
		w.claim(c)
	}
	volumes := tree{}
	for _, key := range slices.Sorted(maps.Keys(w.volumes)) {
		volumes.put(key, w.volumes[key])
	}
	file.add("volumes", volumes)
	file.add("configs", w.configs(spec.Configs))
	file.add("secrets", w.secrets(spec.Secrets))
	root, err := file.node()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(root); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

func (w *writer) scope() extension.Scope {
	return extension.Scope{Stack: w.stack, SecretKey: w.secretKey, ConfigKey: w.configKey}
}

// without are labels that Load adds again.
func (w *writer) without(labels map[string]string, image string) map[string]string {
	out := maps.Clone(labels)
	delete(out, stackspec.Label)
	delete(out, stackspec.ProfileLabel)
	if out[stackspec.ImageLabel] == image {
		delete(out, stackspec.ImageLabel)
	}
	return out
}

func (w *writer) service(s stackspec.Service) (t tree) {
	spec, c := s.TaskTemplate, s.TaskTemplate.ContainerSpec
	if c == nil {
		return nil
	}
	t.add("image", c.Image)
	t.add("profiles", strings.Fields(s.Labels[stackspec.ProfileLabel]))
	t.add("entrypoint", c.Command)
	t.add("command", c.Args)
	t.add("hostname", c.Hostname)
	t.add("working_dir", c.Dir)
	t.add("user", c.User)
	t.add("group_add", c.Groups)
	t.add("environment", environment(c.Env))
	t.add("labels", w.without(c.Labels, ""))
	t.add("tty", c.TTY)
	t.add("stdin_open", c.OpenStdin)
	t.add("read_only", c.ReadOnly)
	if c.Init != nil {
		t.put("init", *c.Init)
	}
	t.add("stop_signal", c.StopSignal)
	t.add("stop_grace_period", lasting(c.StopGracePeriod))
	t.add("healthcheck", healthcheck(c.Healthcheck))
	t.add("extra_hosts", extraHosts(c.Hosts))
	if d := c.DNSConfig; d != nil {
		t.add("dns", d.Nameservers)
		t.add("dns_search", d.Search)
		t.add("dns_opt", d.Options)
	}
	t.add("isolation", string(c.Isolation))
	t.add("sysctls", c.Sysctls)
	t.add("cap_add", c.CapabilityAdd)
	t.add("cap_drop", c.CapabilityDrop)
	limits := tree{}
	for _, u := range c.Ulimits {
		limits.put(u.Name, tree{{"soft", u.Soft}, {"hard", u.Hard}})
	}
	t.add("ulimits", limits)
	t.add("oom_score_adj", c.OomScoreAdj)
	if l := spec.LogDriver; l != nil {
		logging := tree{}
		logging.add("driver", l.Name)
		logging.add("options", l.Options)
		t.put("logging", logging)
	}
	t.add("volumes", slices.Concat(w.mounts(c.Mounts, s.Run), w.taskBinds(s)))
	t.add("secrets", w.secretRefs(c.Secrets))
	t.add("configs", w.configRefs(c.Configs))
	w.attachments(&t, s)
	t.add("ports", append(ports(s.EndpointSpec), boundPorts(s.Run.BoundPorts())...))
	w.run(&t, s.Run)
	w.features(&t, s)
	t.add("pre_start", w.initContainers(s))
	t.add("depends_on", w.dependencies(s.DependsOn))
	t.add("deploy", w.deploy(s))
	t.extend(extension.Task(cmp.Or(s.Run, &runspec.Spec{}), ""))
	t.extend(extension.Settings(&s.Settings, w.scope()))
	return t
}

func environment(env []string) (t tree) {
	for _, kv := range env {
		if name, value, ok := strings.Cut(kv, "="); ok {
			t.put(name, value)
		} else {
			t.put(name, nil)
		}
	}
	return t
}

func lasting(d *time.Duration) string {
	if d == nil {
		return ""
	}
	return d.String()
}

func healthcheck(h *container.HealthConfig) (t tree) {
	switch {
	case h == nil:
		return nil
	case slices.Equal(h.Test, []string{"NONE"}):
		return tree{{"disable", true}}
	}
	t.add("test", h.Test)
	for _, d := range []struct {
		key   string
		value time.Duration
	}{{"interval", h.Interval}, {"timeout", h.Timeout}, {"start_period", h.StartPeriod}, {"start_interval", h.StartInterval}} {
		if d.value != 0 {
			t.put(d.key, d.value.String())
		}
	}
	t.add("retries", h.Retries)
	return t
}

// extraHosts turns "IP NAME…" into NAME=IP.
func extraHosts(hosts []string) (out []string) {
	for _, line := range hosts {
		fields := strings.Fields(line)
		for _, name := range fields[min(1, len(fields)):] {
			out = append(out, name+"="+fields[0])
		}
	}
	return out
}

func ports(e *swarm.EndpointSpec) (out []tree) {
	if e == nil {
		return nil
	}
	for _, p := range e.Ports {
		t := tree{}
		t.add("name", p.Name)
		t.put("target", p.TargetPort)
		if p.PublishedPort != 0 {
			t.put("published", strconv.FormatUint(uint64(p.PublishedPort), 10))
		}
		t.add("protocol", string(p.Protocol))
		t.add("mode", string(p.PublishMode))
		out = append(out, t)
	}
	return out
}

func boundPorts(bound []runspec.Port) (out []tree) {
	for _, p := range bound {
		t := ports(&swarm.EndpointSpec{Ports: []swarm.PortConfig{p.Config()}})[0]
		t.put("host_ip", p.HostIP.String())
		out = append(out, t)
	}
	return out
}

func (w *writer) dependencies(all []api.Dependency) (t tree) {
	for _, d := range all {
		on := tree{{"condition", d.Condition}}
		on.add("restart", d.Restart)
		if d.Optional {
			on.put("required", false)
		}
		t.put(strings.TrimPrefix(d.Service, w.stack+"_"), on)
	}
	return t
}
