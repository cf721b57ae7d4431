package service

import (
	"math"
	"slices"
	"time"

	"github.com/docker/cli/opts"
	"github.com/docker/cli/opts/swarmopts"

	"shoal/cli/command"
	"shoal/cli/load/option"
	"shoal/cli/progress"
)

// serviceFlags hold what service create and service update have in common. A
// field counts only when its flag was given; lists have a flag that adds, and
// in update one that removes.
type serviceFlags struct {
	*command.Flags
	update bool // names of list flags: --env-add instead of --env

	wait progress.WaitFlags

	workdir, user, hostname, stopSignal, isolation string
	entrypoint                                     command.Words
	tty, readOnly, init, interactive               bool
	limitCPU, reserveCPU                           opts.NanoCPUs
	limitMemory, reserveMemory                     opts.MemBytes
	limitPids, oomScoreAdj                         int64
	stopGrace                                      time.Duration
	replicas, maxConcurrent, maxPerNode            command.Count

	restartCondition            string
	restartDelay, restartWindow time.Duration
	restartAttempts             command.Count
	updates, rollbacks          changeFlags

	endpointMode                 string
	registryAuth, noResolveImage bool
	run                          runFlags
	settings                     settingFlags
	logDriver                    string
	logOpts                      []string
	health                       healthFlags
	credential                   credentialSpec
	capAdd, capDrop              []string

	labels, containerLabels, env, groups, constraints pair
	dns, dnsOptions, dnsSearch, hosts, sysctls        pair
	generic                                           pair
	prefs, prefsRemoved                               placementPrefs
	ports, portsRemoved                               portsValue
	mounts                                            opts.MountOpt
	networks                                          opts.NetworkOpt
	secrets                                           swarmopts.SecretOpt
	configs                                           swarmopts.ConfigOpt
	ulimits                                           *opts.UlimitOpt
	// removed by key or target
	mountsRemoved, networksRemoved, secretsRemoved, configsRemoved, ulimitsRemoved []string
}

// pair is a list flag: what to add and what to remove.
type pair struct{ add, rm []string }

// changeFlags are --update-* or --rollback-*.
type changeFlags struct {
	parallelism          command.Count
	delay, monitor       time.Duration
	failureAction, order string
	maxFailureRatio      command.Ratio
}

type healthFlags struct {
	cmd                                           string
	interval, timeout, startPeriod, startInterval time.Duration
	retries                                       int64
	none                                          bool
}

func newServiceFlags(update bool) *serviceFlags {
	s := &serviceFlags{Flags: &command.Flags{}, update: update, ulimits: opts.NewUlimitOpt(nil)}
	s.wait.Add(s.Flags)
	s.addContainer()
	s.addResources()
	s.addPolicies()
	s.addHealth()
	s.addLists()
	s.addRun()
	return s
}

func (s *serviceFlags) addContainer() {
	s.Text(&s.workdir, "workdir,w", "Working directory inside the container")
	s.Text(&s.user, "user,u", "Username or UID (format: NAME|UID[:GROUP|GID])")
	s.Text(&s.hostname, "hostname", "Container hostname")
	s.Add(&s.entrypoint, "command", "entrypoint", "Overwrite the default ENTRYPOINT of the image")
	s.Toggle(&s.init, "init", "Use an init inside each container to forward signals and reap processes")
	s.Toggle(&s.tty, "tty,t", "Allocate a pseudo-TTY")
	s.Toggle(&s.interactive, "interactive,i", "Keep STDIN of the container open")
	s.Toggle(&s.readOnly, "read-only", "Mount the container's root filesystem as read only")
	s.Func(stopSignal{&s.stopSignal}.Set, "signal", "stop-signal", "Signal to stop the container")
	s.Add(&command.Span{P: &s.stopGrace}, "duration", "stop-grace-period", "Time to wait before force killing a container (ns|us|ms|s|m|h)").Def("10s")
	s.Choice(&s.isolation, "isolation", "Service container isolation mode", "default", "process", "hyperv")
	s.Add(&s.credential, "credential-spec", "credential-spec", "Credential spec for a managed service account (Windows only)")
	s.Text(&s.logDriver, "log-driver", "Logging driver for the service")
	s.Add(opts.NewListOptsRef(&s.logOpts, opts.ValidateEnv), "list", "log-opt", "Logging driver options").Wants("NAME=VALUE")
	s.Add(opts.NewListOptsRef(&s.capAdd, validateCapability), "list", "cap-add", "Add Linux capabilities")
	s.Add(opts.NewListOptsRef(&s.capDrop, validateCapability), "list", "cap-drop", "Drop Linux capabilities")
	s.Toggle(&s.registryAuth, "with-registry-auth", "Send registry authentication details to the nodes")
	s.Toggle(&s.noResolveImage, "no-resolve-image", "Do not query the registry to resolve image digest and supported platforms")
}

func (s *serviceFlags) addResources() {
	const cores, bytes = `a number of CPUs such as "0.5" or "2"`, `a size such as "512m" or "2g"`
	s.Func(cpus{&s.limitCPU}.Set, "decimal", "limit-cpu", "Limit CPUs").Wants(cores)
	s.Func(cpus{&s.reserveCPU}.Set, "decimal", "reserve-cpu", "Reserve CPUs").Wants(cores)
	s.Func(positive{&s.limitMemory}.Set, "bytes", "limit-memory", "Limit memory").Wants(bytes)
	s.Func(positive{&s.reserveMemory}.Set, "bytes", "reserve-memory", "Reserve memory").Wants(bytes)
	s.Add(&command.Integer{P: &s.limitPids, Min: -1, Max: math.MaxInt64}, "int", "limit-pids", "Limit maximum number of processes").Def("0 = unlimited")
	s.Add(&command.Integer{P: &s.oomScoreAdj, Min: -1000, Max: 1000}, "int", "oom-score-adj", "Tune the host's OOM preferences (-1000 to 1000)")
	s.Add(&s.replicas, "uint", "replicas", "Number of tasks")
	s.Add(&s.maxConcurrent, "uint", "max-concurrent", "Number of job tasks to run concurrently").Def("equal to --replicas")
	s.Add(&s.maxPerNode, "uint", "replicas-max-per-node", "Maximum number of tasks per node").Def("0 = unlimited")
}

func (s *serviceFlags) addPolicies() {
	s.Choice(&s.restartCondition, "restart-condition", "Restart when condition is met", "none", "on-failure", "any").Def(`"any"`)
	s.Add(&command.Span{P: &s.restartDelay}, "duration", "restart-delay", "Delay between restart attempts (ns|us|ms|s|m|h)").Def("5s")
	s.Add(&s.restartAttempts, "uint", "restart-max-attempts", "Maximum number of restarts before giving up").Def("0 = unlimited")
	s.Add(&command.Span{P: &s.restartWindow}, "duration", "restart-window", "Window used to evaluate the restart policy (ns|us|ms|s|m|h)")
	s.addChange(&s.updates, "update", "updated", "pause", "continue", "rollback")
	s.addChange(&s.rollbacks, "rollback", "rolled back", "pause", "continue")
	s.addSettings()
	s.Choice(&s.endpointMode, "endpoint-mode", "Endpoint mode", "vip", "dnsrr").Def(`"vip"`)
}

func (s *serviceFlags) addChange(c *changeFlags, kind, done string, actions ...string) {
	defaultAction := `"pause"`
	if slices.Contains(actions, "rollback") {
		defaultAction = `"rollback"`
	}
	s.Add(&c.parallelism, "uint", kind+"-parallelism", "Maximum number of tasks "+done+" simultaneously (0: all at once)").Def("1")
	s.Add(&command.Span{P: &c.delay}, "duration", kind+"-delay", "Delay between one group of tasks and the next (ns|us|ms|s|m|h)").Def("0s")
	s.Add(&command.Span{P: &c.monitor}, "duration", kind+"-monitor", "Duration after each task "+kind+" to monitor for failure (ns|us|ms|s|m|h)").Def("5s")
	s.Choice(&c.failureAction, kind+"-failure-action", "Action on "+kind+" failure", actions...).Def(defaultAction)
	s.Add(&c.maxFailureRatio, "float", kind+"-max-failure-ratio", "Failure rate to tolerate during "+kind+" (0 to 1)").Def("0")
	s.Choice(&c.order, kind+"-order", "Order of stop and start on "+kind, "start-first", "stop-first").Def(`"start-first" with a route, else "stop-first"`)
}

func (s *serviceFlags) addHealth() {
	h := &s.health
	s.Text(&h.cmd, "health-cmd", "Command to run to check health")
	s.Add(&command.Span{P: &h.interval, Least: time.Millisecond}, "duration", "health-interval", "Time between running the check (ms|s|m|h)")
	s.Add(&command.Span{P: &h.timeout, Least: time.Millisecond}, "duration", "health-timeout", "Maximum time to allow one check to run (ms|s|m|h)")
	s.Add(&command.Span{P: &h.startPeriod, Least: time.Millisecond}, "duration", "health-start-period", "Start period before failures count (ms|s|m|h)")
	s.Add(&command.Span{P: &h.startInterval, Least: time.Millisecond}, "duration", "health-start-interval", "Time between running the check during the start period (ms|s|m|h)")
	s.Add(&command.Integer{P: &h.retries, Min: 0, Max: math.MaxInt32}, "int", "health-retries", "Consecutive failures needed to report unhealthy")
	s.Toggle(&h.none, "no-healthcheck", "Disable any container-specified HEALTHCHECK")
}

// listFlag adds --NAME in create, and --NAME-add with --NAME-rm in update.
func (s *serviceFlags) listFlag(add, rm command.Value, kind, name, short, what string) *command.Flag {
	if !s.update {
		if short != "" {
			name += "," + short
		}
		return s.Add(add, kind, name, what)
	}
	s.Add(rm, kind, name+"-rm", "Remove: "+what)
	return s.Add(add, kind, name+"-add", "Add or update: "+what)
}

func (s *serviceFlags) pairFlag(p *pair, name, short, what string, valid opts.ValidatorFctType) *command.Flag {
	return s.listFlag(opts.NewListOptsRef(&p.add, valid), opts.NewListOptsRef(&p.rm, command.ValidateKey), "list", name, short, what)
}

func (s *serviceFlags) addLists() {
	s.pairFlag(&s.labels, "label", "l", "Service labels", opts.ValidateLabel).Wants("KEY=VALUE")
	s.pairFlag(&s.containerLabels, "container-label", "", "Container labels", opts.ValidateLabel).Wants("KEY=VALUE")
	s.pairFlag(&s.env, "env", "e", "Environment variables", opts.ValidateEnv).Wants("NAME=VALUE, or NAME to use the local environment")
	s.pairFlag(&s.groups, "group", "", "Supplementary user groups of the container", command.ValidateKey)
	s.pairFlag(&s.constraints, "constraint", "", "Placement constraints", option.Constraint)
	s.pairFlag(&s.dns, "dns", "", "Custom DNS servers", opts.ValidateIPAddress).Wants("an IP address")
	s.pairFlag(&s.dnsOptions, "dns-option", "", "DNS options", command.ValidateKey)
	s.pairFlag(&s.dnsSearch, "dns-search", "", "Custom DNS search domains", opts.ValidateDNSSearch).Wants("a domain name")
	s.pairFlag(&s.hosts, "host", "", "Custom host-to-IP mappings (host:ip)", opts.ValidateExtraHost).Wants("HOST:IP")
	s.pairFlag(&s.sysctls, "sysctl", "", "Sysctl options", opts.ValidateSysctl).Wants("net.* fs.mqueue.* or a namespaced kernel.* as NAME=VALUE")
	s.pairFlag(&s.generic, "generic-resource", "", "User defined resources", validateGeneric)
	s.listFlag(command.FuncValue(s.prefs.Set), command.FuncValue(s.prefsRemoved.Set), "pref", "placement-pref", "", "Placement preferences")
	s.listFlag(&s.ports, &s.portsRemoved, "port", "publish", "p", "Published ports").Wants("[[IP:]PUBLISHED:]TARGET[/tcp|udp|sctp], or target=,published=,protocol=,mode=ingress|host,host_ip=")
	s.listFlag(&mountValue{&s.mounts}, opts.NewListOptsRef(&s.mountsRemoved, command.ValidateKey), "mount", "mount", "", "Filesystem mounts (by target)").Wants("type=bind|volume|cluster|tmpfs,source=,target=,...")
	s.listFlag(&networkValue{&s.networks}, opts.NewListOptsRef(&s.networksRemoved, command.ValidateKey), "network", "network", "", "Network attachments").Wants("NETWORK, or name=,alias=,ip=,ip6=,driver-opt=")
	s.listFlag(&s.secrets, opts.NewListOptsRef(&s.secretsRemoved, command.ValidateKey), "secret", "secret", "", "Secrets exposed to the service").Wants("SECRET, or source=,target=,uid=,gid=,mode=")
	s.listFlag(&s.configs, opts.NewListOptsRef(&s.configsRemoved, command.ValidateKey), "config", "config", "", "Configurations exposed to the service").Wants("CONFIG, or source=,target=,uid=,gid=,mode=")
	s.listFlag(s.ulimits, opts.NewListOptsRef(&s.ulimitsRemoved, command.ValidateKey), "ulimit", "ulimit", "", "Ulimit options").Wants("NAME=SOFT[:HARD]")
}
