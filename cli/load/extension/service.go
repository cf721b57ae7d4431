package extension

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/jobspec"
	"shoal/api/netpolicy"
	"shoal/api/runspec"
	"shoal/api/schedspec"
)

// Scope resolves the names of services.
type Scope struct {
	Stack     string              // export omits its prefix
	Self      string              // the name of the service that the flags are for
	Service   func(Value) string  // returns the name in the cluster of a service in a file
	Secret    func(Value) string  // likewise for a secret
	SecretKey func(string) string // the reverse, for export
	Config    func(Value) string  // like Secret
	ConfigKey func(string) string
}

// Settings declares the extensions that are stored in api.Settings. It gives s its own Scheduling and NetworkPolicy.
func Settings(s *api.Settings, scope Scope) []Key {
	s.Scheduling = new(*cmp.Or(s.Scheduling, &schedspec.Policy{}))
	s.NetworkPolicy = new(*cmp.Or(s.NetworkPolicy, &netpolicy.Policy{}))
	showJob := func() string { return strings.TrimSuffix("\t"+cmp.Or(s.Job, &jobspec.Policy{}).String(), "\t") }
	return slices.Concat([]Key{
		{
			Name: "x-endpoints", Help: "Further names and ports of the service", Type: endpoints(&s.Endpoints),
			Flag: Flag{
				Name: "endpoint", Usage: `Named endpoints, such as "web,port=80:8080"`,
				Wants: "NAME, then port=[NAME:]PORT[:TARGET][/udp],namespace=,headless,publish-not-ready,hostname=,external-name=,session-affinity",
			},
		},
		{
			Name: "x-traffic", Help: "Tasks to which a node sends the traffic of VIPs, published ports and routes", Type: traffic(&s.Traffic),
			Section: "Scheduling", Title: "Traffic:", Flag: Flag{Name: "traffic", Default: anyTask},
		},
		{
			Name: "x-shoal", Help: "Settings of the managers", Type: rebalance(&s.Rebalance), Section: "Scheduling", Title: "Rebalance:",
			Flag: Flag{Name: "rebalance", Usage: RebalanceUsage, Default: "cluster setting"},
		},
		{
			Help: "Startup dependencies", Type: editable(Type{}, &s.DependsOn, parseDependency, func(d api.Dependency) string { return d.Service }),
			Flag: Flag{Name: "depends-on", Wants: "SERVICE, SERVICE:healthy or SERVICE:completed"},
		},
		// The loader reads the next three itself, because it checks them against labels and the mode.
		{
			Name: "deploy.x-autoscale", OnService: true, Help: "Autoscaling policy",
			Kind: "text or mapping", Set: orNone(&s.Autoscale, &autoscale.Policy{}, autoscale.Parse), schemaKeys: autoscaleKeys,
			Flag: Flag{Name: "autoscale", Kind: "policy", Usage: `Autoscaling policy, such as "cpu=70%,min=2,max=10"; "none" removes it`},
		},
		{
			Name: "deploy." + ScheduleKey, OnService: true, Help: "Schedule of a job", Section: "Scheduling", Title: "Job:\t",
			Kind: "text or mapping", Keys: scheduleKeys(), Set: orNone(&s.Job, &jobspec.Policy{}, jobspec.Parse), show: showJob,
			Flag: Flag{
				Name: "schedule", Kind: "schedule",
				Usage: `Schedule and options of a job, such as "0 2 * * *; tz=Europe/Berlin; retries=3"; "none" removes them`,
			},
		},
		{Name: "deploy." + JobKey, OnService: true, Help: "Options of a job", Kind: "mapping", Keys: jobKeys()},
	}, scheduling(s.Scheduling, scope), strategies(&s.Strategy), networkPolicy(s.NetworkPolicy, scope), []Key{routes(&s.Routes, scope), imageUpdate(&s.ImageUpdate)})
}

// Task declares the extensions that apply to all containers of a task. identity is the name
// that stable identities get.
func Task(r *runspec.Spec, identity string) []Key {
	stable := oneWord(&r.Identity, func(string) string { return identity }, func(string) string { return "stable" }, "stable")
	return append([]Key{
		key("x-fs-group", "Group that owns the task's volumes", fsGroup(&r.FSGroup)),
		key("deploy.x-identity", "Give each replica a stable hostname and ordinal", stable),
	}, CSI(&r.CSI)...)
}

// ServiceKeys describes the extensions that only the service of a main container can have.
func ServiceKeys() []Key {
	return slices.Concat(Task(&runspec.Spec{}, ""), Settings(&api.Settings{}, Scope{}), Connect(new([]string)), ShippedFiles(new(string)))
}

// ShipAlways is the value of x-shipped-files with which tasks never use a node's path.
const ShipAlways = "always"

// ShippedFiles declares x-shipped-files.
func ShippedFiles(when *string) []Key {
	const help = "When tasks mount the copy of a relative read-only path; at the top level, for all services"
	return []Key{key("x-shipped-files", help, choice(when, "missing", ShipAlways))}
}

// Context declares x-context, at the top level.
func Context(name *string) []Key {
	return []Key{key("x-context", "Name of the cluster to deploy to, from 'shoal context ls'", text(name))}
}

// Rehearse declares x-rehearse, at the top level.
func Rehearse(isOn *bool) []Key {
	return []Key{key("x-rehearse", "Test on a clone each deploy that can convert data, and each automatic one", boolean(isOn))}
}

// RebalanceUsage is the help of --rebalance, for a service or the cluster.
const RebalanceUsage = "Rebalancing policy: move tasks automatically, only report imbalance, or do nothing"

func rebalance(p **string) Type {
	policy := oneWord(p, func(word string) *string { return new(strings.TrimSuffix(word, "default")) },
		func(word *string) string { return cmp.Or(*word, "default") }, "auto", "advise", "off", "default")
	t := optional(p, func(*string) Type { return mapping(key("rebalance", RebalanceUsage, policy)) })
	t.Set, t.Words, t.show = policy.Set, policy.Words, policy.show
	t.read = func(v Value) {
		for _, name := range v.names("{rebalance: auto}") {
			if word := fmt.Sprint(v.Get(name).raw); name != "rebalance" {
				v.Get(name).Fail("unknown setting; the supported setting is rebalance")
			} else if policy.Set(word) != nil {
				v.Get(name).Fail(`%s is not allowed: use auto, advise, "off" or default`, word)
			}
		}
	}
	return t
}

// anyTask is the word for no traffic policy.
const anyTask = "any"

func traffic(p **api.TrafficPolicy) Type {
	parse := func(word string) *api.TrafficPolicy { return new(api.TrafficPolicy(strings.TrimSuffix(word, anyTask))) }
	format := func(policy *api.TrafficPolicy) string { return cmp.Or(string(*policy), anyTask) }
	return oneWord(p, parse, format, string(api.TrafficPreferNode), string(api.TrafficPreferZone), string(api.TrafficLocal), anyTask)
}

// conditions are the words of --depends-on, and compose's for the same.
func conditions() map[string]string {
	return map[string]string{"": api.Started, "started": api.Started, "healthy": api.Healthy, "completed": api.Completed}
}

func parseDependency(given string) (api.Dependency, error) {
	service, word, _ := strings.Cut(given, ":")
	condition, known := conditions()[word]
	if service == "" || !known {
		return api.Dependency{}, fmt.Errorf("invalid dependency %q", given)
	}
	return api.Dependency{Service: service, Condition: condition}, nil
}
