package compose

import (
	"regexp"
	"strings"
)

// paths returns where each object is defined, by its kind and name in the cluster.
func (c *converter) paths() map[string]path {
	paths := map[string]path{}
	for key := range c.p.Services {
		paths["service "+c.scope(key, "")] = at("services", key)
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

// Locate adds the file and line to each line of a manager's error or warning that is
// about an object of the project. Managers begin such lines with "KIND NAME: ".
func (p *Project) Locate(message string) string {
	subject := regexp.MustCompile(`^(?:Error response from daemon: )?((?:service|network|volume|secret|config) \S+): (.*)`)
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		m := subject.FindStringSubmatch(line)
		if m == nil || p.paths[m[1]] == "" {
			continue
		}
		key := p.keyOf(p.paths[m[1]], m[2])
		lines[i] = finding{p.origin.find(key), key, m[2]}.String()
	}
	return strings.Join(lines, "\n")
}

// keyOf returns the key below an object that a message is about, or else the object.
func (p *Project) keyOf(object path, message string) path {
	message = strings.ToLower(regexp.MustCompile(`"[^"]*"`).ReplaceAllString(message, ""))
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
