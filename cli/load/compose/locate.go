package compose

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"shoal/cli/load/problem"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

// paths returns where each object is defined, by its kind and name in the cluster.
func (c *converter) paths() map[string]path {
	paths := map[string]path{}
	maps.Copy(paths, c.hookPaths)
	for key := range c.p.Services {
		paths["service "+c.scope(key, "")] = c.pathOf(key)
		paths["Sidecars["+key+"]"] = c.pathOf(key)
	}
	for key, n := range c.p.Networks {
		paths["network "+c.networkName(key, n)] = at("networks", key)
	}
	for key, v := range c.p.Volumes {
		paths["volume "+c.scope(key, v.Name)] = at("volumes", key)
		if bool(v.External) && v.Name == "" {
			paths["volume "+key] = at("volumes", key)
		}
	}
	for key := range c.p.Secrets {
		paths["secret "+c.named(key, c.secret(key))] = at("secrets", key)
	}
	for key := range c.p.Configs {
		paths["config "+c.named(key, c.config(key))] = at("configs", key)
	}
	return paths
}

// LocateError adds the file, line and key to each problem in a manager's error, which may be nil.
func (p *Project) LocateError(err error) error {
	return problem.Locate(err, p.locator(p.keyOfField), p.Locate)
}

// Locate is LocateError for a message without fields, such as a warning.
func (p *Project) Locate(message string) string {
	return problem.LocateText(message, p.locator(p.keyOfText))
}

func (p *Project) locator(keyOf func(object path, c apierr.Cause) path) problem.Locator {
	return func(c apierr.Cause) string {
		object := p.paths[c.Kind+" "+c.Name]
		if object == "" {
			return ""
		}
		key := keyOf(object, c)
		f := finding{p.origin.find(key), key, c.Message}
		for _, s := range p.origin.sources {
			if line := s.lines[key]; line > 0 && key != object && s.file != f.place.file && !s.extended {
				f.text += fmt.Sprintf(" (also set in %s:%d)", s.file, line) // lists and mappings are merged
			}
		}
		return f.String()
	}
}

var wordBoundary = lazyregexp.New(`([a-z])([A-Z])`)

// keyOfField follows a field from the key of its object, as far as the files have keys for it.
func (p *Project) keyOfField(key path, c apierr.Cause) path {
	parent := c.Kind
	for _, name := range problem.Segments(c.Field) {
		snakeCase := strings.ToLower(wordBoundary.ReplaceAllString(name, "${1}_$2"))
		names := cmp.Or(fieldKeys()[parent+"."+name], fieldKeys()[name], snakeCase+" x-"+strings.ReplaceAll(snakeCase, "_", "-"))
		key, parent = cmp.Or(p.paths[parent+name], p.firstWritten(key, names), key), name
	}
	return key
}

// firstWritten returns the first of some keys that the files have in a section below parent, or "".
func (p *Project) firstWritten(parent path, names string) path {
	for name := range strings.FieldsSeq(names) {
		for _, section := range []string{"", "deploy.", "deploy.placement.", "deploy.update_config.", "x-shoal.", "x-claim."} {
			key := parent.next(strings.Split(section+name, ".")...)
			if _, written := p.origin.exactly(key.parts()); written {
				return key
			}
		}
	}
	return ""
}

// fieldKeys lists the keys of fields that are not spelled like ShmSize: shm_size or x-shm-size.
func fieldKeys() map[string]string {
	return map[string]string{
		"service.Labels": "deploy.labels", "Args": "command", "Dir": "working_dir", "Groups": "group_add", "Hosts": "extra_hosts",
		"ContainerSpec.Env": "environment", "Spec.Env": "environment", "Env": "x-environment",
		"ContainerSpec.Mounts": "volumes", "Mounts": "x-mounts volumes", "Volumes": "x-mounts volumes", "Binds": "volumes",
		"DNSConfig": "dns", "CapabilityAdd": "cap_add", "CapabilityDrop": "cap_drop", "Privileges": "security_opt",
		"Networks": "networks network_mode", "Addresses": "networks", "ExposedPorts": "expose", "EndpointSpec.Mode": "endpoint_mode",
		"Replicas": "replicas scale", "Job": "triggers x-schedule x-job", "InitContainers": "pre_start", "Pull": "pull_policy",
		"IpcMode": "ipc", "PidMode": "pid", "UTSMode": "uts", "CgroupnsMode": "cgroup", "CpusetCpus": "cpuset",
		"CpuRealtimeRuntime": "cpu_rt_runtime", "MemorySwap": "memswap_limit", "MemorySwappiness": "mem_swappiness",
		"MemoryReservation": "mem_reservation", "Limits": "limits mem_limit cpus", "BlkioWeight": "blkio_config",
		"Ingress": "x-allow", "Egress": "x-allow-egress", "Routes": "x-route",
		"Ordered": "x-order", "UpdateRetries": "x-retries", "Tolerations": "x-tolerate", "ReplaceAfter": "x-on-lost",
		"Options": "driver_opts", "Templating": "template_driver", "CSI": "x-csi", "Topology": "topology accessibility_requirements",
		"Secrets": "secrets x-environment x-mounts", "Configs": "configs x-environment x-mounts",
	}
}

var quotedText = lazyregexp.New(`"[^"]*"`)

// keyOfText returns the key below an object that a message is about, or else the object.
func (p *Project) keyOfText(object path, c apierr.Cause) path {
	message := strings.ToLower(quotedText.ReplaceAllString(c.Message, ""))
	for entry := range strings.FieldsSeq(apiTerms) {
		term, keys, _ := strings.Cut(entry, "=")
		key := object.next(strings.Split(keys, ".")...)
		if _, written := p.origin.exactly(key.parts()); written && regexp.MustCompile(`\b`+term).MatchString(message) {
			return key
		}
	}
	return object
}

// apiTerms maps the words in managers' messages to compose keys. The first match wins.
const apiTerms = `
	service.mode=deploy.mode requires.secret=secrets requires.config=configs requires.network=networks
	invalid.endpoints\b=x-endpoints secrets\[=secrets configs\[=configs secret.ref=secrets config.ref=configs mount=volumes
	healthconfig=healthcheck dependson=depends_on hostname=hostname working.directory=working_dir stopsignal=stop_signal
	stopgraceperiod=stop_grace_period capabilityadd=cap_add capabilitydrop=cap_drop ulimits=ulimits sysctls=sysctls
	oomscoreadj=oom_score_adj dnsconfig.search=dns_search dnsconfig.options=dns_opt dnsconfig=dns hosts\[=extra_hosts groups=group_add
	env\b=environment environment=environment securityopt=security_opt shmsize=shm_size tmpfs=tmpfs devices=devices cpuset=cpuset
	cpushares=cpu_shares memoryswap\b=memswap_limit macaddress=mac_address platform=platform poststart=post_start prestop=pre_stop
	spread=deploy.placement.preferences constraint=deploy.placement.constraints resources=deploy.resources restart-=deploy.restart_policy
	rollbackconfig=deploy.rollback_config updateconfig=deploy.update_config autoscal=deploy.x-autoscale autoscal=x-autoscale
	replicas=deploy.replicas port=ports subnet=ipam pool=ipam ipam=ipam option=driver_opts alias=networks network=networks
	network=network_mode volume=volumes templat=template_driver label=labels label=deploy.labels`
