package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/schema"

	"shoal/internal/text/spelling"
)

// fate is what becomes of a key.
type fate string

const (
	honoured fate = "supported"
	noted    fate = "ignored with a warning"
	refused  fate = "rejected"
)

// keyRule says what becomes of keys: names are below at. A rule for a key that is
// not honoured holds for all that is below it.
type keyRule struct {
	at, names string
	fate      fate
	Note      string // what it does; or why not, and what to do instead
}

// Ignored reports whether the keys have no effect.
func (r *keyRule) Ignored() bool { return r.fate == noted }

// Rejected reports whether the keys are an error.
func (r *keyRule) Rejected() bool { return r.fate == refused }

// supportedKeys returns the dotted paths of the keys that take effect.
func supportedKeys() (paths []string) {
	for _, r := range rules() {
		for name := range strings.FieldsSeq(r.names) {
			if r.fate == honoured {
				paths = append(paths, strings.TrimPrefix(r.at+"."+name, "."))
			}
		}
	}
	return paths
}

// rules are all keys of the compose specification. docs/reference/compose.md is made of
// them, and a test holds them against the specification.
func rules() []keyRule {
	return slices.Concat(fileRules(), serviceRules(), deployRules(), mountRules(), buildRules(), objectRules())
}

func fileRules() []keyRule {
	return []keyRule{
		{"", "name", honoured, "stack name, unless given on the command line"},
		{"", "version", honoured, "obsolete; has no effect"},
		{"", "include", honoured, "each file uses its own directory and `.env`"},
		{"include.[]", "path project_directory env_file", honoured, "as in Compose"},
		{"", "models", refused, "models need Docker Model Runner: run the model as a service"},
		{"", "jobs", honoured, "see [Jobs](../jobs.md#the-jobs-key); a job takes the container keys of a service"},
		{"jobs.*.triggers", "manual", honoured, "`true` only; without a schedule, the job runs on `shoal job run`"},
		{"jobs.*.triggers.schedule.[]", "cron timezone concurrency missed_fires", honoured, "the entries of a job can differ only in `cron`"},
	}
}

func serviceRules() []keyRule {
	const s = "services.*"
	windows := "Windows-only; remove it"
	return []keyRule{
		{s, "image", honoured, "defaults to the image from `build`"},
		{s, "entrypoint command environment labels hostname user working_dir tty stdin_open read_only init stop_signal stop_grace_period sysctls cap_add cap_drop oom_score_adj group_add dns dns_search dns_opt extra_hosts", honoured, "sets the corresponding container option"},
		{s, "env_file", honoured, "read on the client; `environment` takes precedence"},
		{s + ".env_file.[]", "path format required", honoured, "as in Compose"},
		{s, "label_file", honoured, "read on the client; `labels` takes precedence"},
		{s, "annotations blkio_config cgroup cgroup_parent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpuset device_cgroup_rules devices domainname gpus mem_reservation mem_swappiness memswap_limit oom_kill_disable platform privileged runtime security_opt shm_size storage_opt tmpfs", honoured, "as in `docker run`; see [container options](docker-run.md)"},
		{s + ".blkio_config", "weight weight_device device_read_bps device_read_iops device_write_bps device_write_iops", honoured, "as in `docker run`"},
		{s + ".blkio_config.weight_device.[]", "path weight", honoured, "as in `docker run`"},
		{s + ".blkio_config.device_read_bps.[]", "path rate", honoured, "as in `docker run`"},
		{s + ".blkio_config.device_read_iops.[]", "path rate", honoured, "as in `docker run`"},
		{s + ".blkio_config.device_write_bps.[]", "path rate", honoured, "as in `docker run`"},
		{s + ".blkio_config.device_write_iops.[]", "path rate", honoured, "as in `docker run`"},
		{s + ".devices.[]", "source target permissions", honoured, "as in `docker run --device`"},
		{s + ".gpus.[]", "capabilities count device_ids driver options", honoured, "claims [GPUs](../scheduling.md#gpus)"},
		{s, "ipc", honoured, "`none`, `private`, `shareable` or `host`"},
		{s, "pid uts userns_mode", honoured, "`host` only"},
		{s, "cpus mem_limit pids_limit", honoured, "same as `deploy.resources.limits`"},
		{s, "mac_address", honoured, "with `network_mode: bridge`"},
		{s, "expose", honoured, "metadata only; services on a shared network can reach all ports"},
		{s, "pull_policy", honoured, "`always`, `missing`, `if_not_present`, `never` or `build`; no time-based policies"},
		{s, "profiles extends", honoured, "as in Compose"},
		{s + ".extends", "file service", honoured, "as in Compose"},
		{s, "scale", honoured, "`deploy.replicas`"},
		{s, "restart", honoured, "restart policy, unless `deploy.restart_policy` is set"},
		{s, "depends_on", honoured, "enforced on every task start, including after a reboot"},
		{s + ".depends_on.*", "condition required restart", honoured, "as in Compose"},
		{s, "links", honoured, "adds a dependency and an alias on shared networks"},
		{s, "container_name", noted, "container names are generated; this name becomes a network alias"},
		{s, "attach", noted, "deploy does not show logs; use `shoal logs`"},
		{s, "develop", noted, "only used by `docker compose watch`"},
		{s, "healthcheck", honoured, "a task receives traffic once it is healthy"},
		{s + ".healthcheck", "test interval timeout retries start_period start_interval disable", honoured, "as in Compose"},
		{s, "logging", honoured, "container log driver"},
		{s + ".logging", "driver options", honoured, "as in Compose"},
		{s, "ulimits", honoured, "container ulimits"},
		{s + ".ulimits.*", "soft hard", honoured, "as in Compose"},
		{s, "cpu_count cpu_percent", refused, "Windows-only; use `cpus`"},
		{s, "credential_spec", refused, windows},
		{s, "isolation", honoured, "`default`; other values are Windows-only"},
		{s, "external_links", noted, "attach both services to an external network and connect by service name"},
		{s, "models", refused, "models need Docker Model Runner: run the model as a service, and pass its address in `environment`"},
		{s, "provider", refused, "providers require Docker Compose: run the dependency as a service or provision it separately"},
		{s, "pre_start", honoured, "see [Init containers](../containers.md#init-containers); a hook takes the container keys of a service"},
		{s + ".pre_start.[]", "per_replica", honoured, "runs in each task, instead of once as a job"},
		{s, "pull_refresh_after", refused, "use `pull_policy: always`"},
		{s, "umask", refused, "Docker Engine has no such option: call umask in the container's command"},
		{s, "use_api_socket", refused, "mount `/var/run/docker.sock` as a volume, and pass credentials as a secret"},
		{s, "volumes_from", refused, "list the same volume under `volumes` in both services"},
		{s, "network_mode", honoured, "`default`, `host`, `bridge`, `none`, or `service:NAME` for a [sidecar](../containers.md#sidecars)"},
		{s, "networks", honoured, "defaults to the stack's `default` network"},
		{s + ".networks.*", "aliases use_service_name_alias", honoured, "DNS aliases on that network"},
		{s + ".networks.*", "priority", noted, "networks have no priority"},
		{s + ".networks.*", "driver_opts", noted, "set the options on the top-level network instead"},
		{s + ".networks.*", "gw_priority", refused, "outbound traffic always uses the node's gateway; remove it"},
		{s + ".networks.*", "interface_name", refused, "remove it and identify the interface by its address"},
		{s + ".networks.*", "ipv4_address ipv6_address", honoured, "for a service with one replica; the address follows the task between nodes"},
		{s + ".networks.*", "link_local_ips mac_address", refused, "the cluster assigns them; remove it"},
		{s, "ports", honoured, "published on every node, or on the task's node with `mode: host`"},
		{s + ".ports.[]", "target published protocol mode name", honoured, "as in Compose"},
		{s + ".ports.[]", "app_protocol", noted, "informational only"},
		{s + ".ports.[]", "host_ip", honoured, "published on that address only, on the task's node; `0.0.0.0` and `::` mean all addresses"},
		{s, "post_start", honoured, "runs in the container before the task is reported as running"},
		{s, "pre_stop", honoured, "runs in the container before the stop signal"},
		{s + ".post_start.[]", "command user privileged working_dir environment", honoured, "as in Compose"},
		{s + ".pre_stop.[]", "command user privileged working_dir environment", honoured, "as in Compose"},
	}
}

func deployRules() []keyRule {
	const d = "services.*.deploy"
	return []keyRule{
		{d, "mode", honoured, "`replicated`, `global`, `replicated-job`, `global-job`"},
		{d, "replicas labels endpoint_mode", honoured, "as in Docker"},
		{d + ".update_config", "parallelism delay failure_action monitor max_failure_ratio order", honoured, "as in Docker"},
		{d + ".rollback_config", "parallelism delay failure_action monitor max_failure_ratio order", honoured, "as in Docker"},
		{
			d + ".restart_policy", "condition delay max_attempts window", honoured,
			"as in Docker; `always` and `unless-stopped` mean `any`, and `no` means `none`",
		},
		{d + ".placement", "constraints max_replicas_per_node", honoured, "as in Docker"},
		{d + ".placement.preferences.[]", "spread", honoured, "as in Docker"},
		{d + ".resources.limits", "cpus memory pids", honoured, "as in Docker"},
		{d + ".resources.reservations", "cpus memory", honoured, "as in Docker"},
		{d + ".resources.reservations.generic_resources.[].discrete_resource_spec", "kind value", honoured, "as in Docker"},
		{d + ".resources.reservations.devices.[]", "capabilities count device_ids driver options", honoured, "claims [GPUs](../scheduling.md#gpus)"},
	}
}

func mountRules() []keyRule {
	const v, f = "services.*.volumes.[]", "mounted as a file"
	return []keyRule{
		{v, "type", honoured, "`bind`, `volume`, `cluster` and `tmpfs`"},
		{v, "source target read_only consistency", honoured, "as in Docker"},
		{v + ".bind", "propagation", honoured, "as in Docker"},
		{v + ".bind", "recursive", honoured, "`enabled`, `disabled`, `writable` and `readonly`"},
		{v + ".bind", "create_host_path", honoured, "implied by the short syntax; see [Bind mounts](../stacks.md#bind-mounts)"},
		{v + ".bind", "selinux", noted, "relabel the directory on nodes that use SELinux"},
		{v + ".volume", "labels nocopy subpath", honoured, "as in Docker"},
		{v + ".tmpfs", "size mode", honoured, "as in Docker"},
		{v, "image", refused, "copy the files into the service's image"},
		{"services.*.secrets.[]", "source target uid gid mode", honoured, f},
		{"services.*.configs.[]", "source target uid gid mode", honoured, f},
	}
}

func buildRules() []keyRule {
	const b = "services.*.build"
	return []keyRule{
		{b, "context dockerfile dockerfile_inline args labels target network shm_size extra_hosts ulimits cache_from tags pull no_cache", honoured, "built before deployment"},
		{b + ".ulimits.*", "soft hard", honoured, "as in Compose"},
		{b, "platforms", honoured, "one platform only"},
		{b, "isolation", honoured, "`default`"},
		{b, "secrets", honoured, "from `file` or `environment`; not stored in the cluster unless a service uses them too"},
		{b + ".secrets.[]", "source target", honoured, "`target` is the ID in the Dockerfile"},
		{b + ".secrets.[]", "uid gid mode", refused, "set it in the Dockerfile's `RUN --mount=type=secret`"},
		{b, "additional_contexts ssh cache_to entitlements privileged provenance sbom no_cache_filter", refused, "requires buildx: build with `docker buildx build --push` and set `image`"},
	}
}

func objectRules() []keyRule {
	const outside = "must already exist; not managed by the stack"
	return []keyRule{
		{"networks.*", "name attachable internal labels enable_ipv6 enable_ipv4", honoured, "as in Docker"},
		{"networks.*", "external", honoured, outside},
		{"networks.*.external", "name", honoured, "legacy form of `name`"},
		{"networks.*", "driver", honoured, "`overlay`, `macvlan` or `ipvlan`; `bridge` is converted with a warning"},
		{"networks.*", "driver_opts", honoured, "`encrypted`, `com.docker.network.driver.mtu` and `com.docker.network.driver.overlay.vxlanid_list`; an overlay ignores others with a warning"},
		{"networks.*.ipam", "driver", honoured, "`default`"},
		{"networks.*.ipam", "options", noted, "the built-in IPAM driver has no options"},
		{"networks.*.ipam.config.[]", "subnet ip_range gateway aux_addresses", honoured, "as in Docker"},
		{"volumes.*", "name driver driver_opts labels", honoured, "created when a task needs it; the task then returns to that node"},
		{"volumes.*", "external", honoured, outside},
		{"volumes.*.external", "name", honoured, "legacy form of `name`"},
		{"secrets.*", "file environment name labels template_driver", honoured, "changed content creates a new secret version; `x-generate: true` creates a random value instead"},
		{"secrets.*", "external", honoured, outside},
		{"secrets.*.external", "name", honoured, "legacy form of `name`"},
		{"secrets.*", "driver driver_opts", refused, "secret drivers are unavailable: use `file` or `environment`"},
		{"configs.*", "file environment content name labels template_driver", honoured, "changed content creates a new config version"},
		{"configs.*", "external", honoured, outside},
		{"configs.*.external", "name", honoured, "legacy form of `name`"},
	}
}

// keyNode is a key of the specification, with those below it: "*" is any name,
// "[]" any item of a list.
type keyNode struct {
	Below map[string]*keyNode
	Rule  *keyRule
	Needs string // keys that must be there
}

func (n *keyNode) child(name string) *keyNode {
	if n.Below == nil {
		n.Below = map[string]*keyNode{}
	}
	if n.Below[name] == nil {
		n.Below[name] = &keyNode{}
	}
	return n.Below[name]
}

func (n *keyNode) descend(path string) *keyNode {
	for part := range strings.SplitSeq(path, ".") {
		if part != "" {
			n = n.child(part)
		}
	}
	return n
}

// keyRoot is the specification, with what becomes of each key.
func keyRoot() *keyNode {
	root := &keyNode{}
	for _, p := range schema.AttributePaths() {
		root.descend(string(p))
	}
	for _, r := range rules() {
		for name := range strings.FieldsSeq(r.names) {
			root.descend(r.at).child(name).Rule = &r
		}
	}
	for at, names := range map[string]string{
		"volumes.[]": "type target", "ports.[]": "target", "devices.[]": "source", "env_file.[]": "path", "extends": "service",
		"ulimits.*": "soft hard", "post_start.[]": "command", "pre_stop.[]": "command", "secrets.[]": "source", "configs.[]": "source",
		"build.secrets.[]": "source",
	} {
		root.descend("services.*." + at).Needs = names
	}
	service := root.descend("services.*")
	root.descend("jobs.*").inherit(service)
	root.descend("jobs.*.triggers.schedule.[]").Needs = "cron"
	hook := service.descend("pre_start.[]")
	hook.inherit(service)
	for _, name := range []string{"networks", "network_mode"} {
		hook.Below[name] = &keyNode{Rule: &keyRule{fate: refused, Note: "a hook is on the networks of its service; remove it"}}
	}
	return root
}

// inherit gives the keys of a hook or a job the rules of the same keys of a service.
func (n *keyNode) inherit(service *keyNode) {
	for name := range n.Below {
		if shared := service.Below[name]; shared != nil {
			n.Below[name] = shared
		}
	}
}

// Suggest guesses what a wrong key was to be, or returns "".
func (n *keyNode) Suggest(key string) string {
	best, least := "", 3
	for name := range n.Below {
		if d := spelling.Distance(key, name); d < least || d == least && name < best {
			best, least = name, d
		}
	}
	if best != "" && least < max(2, len(key)/2) {
		return `; did you mean "` + best + `"?`
	}
	for _, holder := range []string{"deploy", "build", "healthcheck", "deploy.resources.limits", "deploy.restart_policy", "deploy.placement", "deploy.update_config"} {
		if in := n.has(holder); in != nil && in.Below[key] != nil {
			return "; it belongs under " + holder
		}
	}
	return ""
}

func (n *keyNode) has(path string) *keyNode {
	for part := range strings.SplitSeq(path, ".") {
		if n = n.Below[part]; n == nil {
			return nil
		}
	}
	return n
}
