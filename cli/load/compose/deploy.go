package compose

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/text/constraint"
)

// oneOf refuses a word that is not allowed; "" is the default.
func (c *converter) oneOf(p path, given string, allowed ...string) {
	if given != "" && !slices.Contains(allowed, given) {
		c.fail(p, "%q is not allowed: use %s", given, strings.Join(allowed, ", "))
	}
}

func (c *converter) mode(p path, s types.ServiceConfig, d *types.DeployConfig) (m swarm.ServiceMode) {
	given, at := d.Replicas, p.next("deploy", "replicas")
	if s.Scale != nil {
		if given != nil && *given != *s.Scale {
			c.fail(p.next("scale"), "%d conflicts with deploy.replicas %d: remove one", *s.Scale, *given)
		}
		given, at = s.Scale, p.next("scale")
	}
	var replicas *uint64
	if given != nil {
		if *given < 0 {
			c.fail(at, "%d must not be negative", *given)
		}
		replicas = new(uint64(max(*given, 0))) //nolint:gosec // not negative
	}
	c.oneOf(p.next("deploy", "mode"), d.Mode, "replicated", "global", "replicated-job", "global-job")
	mode := d.Mode
	isScheduled := s.Extensions["x-schedule"] != nil || d.Extensions["x-schedule"] != nil
	if mode == "" && (c.awaited[s.Name] || isScheduled) {
		mode = "replicated-job" // which can complete; a service is to run
	}
	if strings.HasSuffix(mode, "-job") && d.UpdateConfig != nil {
		c.fail(p.next("deploy", "update_config"), "not supported for jobs, which rerun instead of updating: remove it")
	}
	switch mode {
	case "global", "global-job":
		if replicas != nil {
			c.fail(at, "a %s service runs one task per node: remove the replica count or the mode", d.Mode)
		}
		if d.Mode == "global" {
			m.Global = &swarm.GlobalService{}
		} else {
			m.GlobalJob = &swarm.GlobalJob{}
		}
	case "replicated-job":
		m.ReplicatedJob = &swarm.ReplicatedJob{MaxConcurrent: replicas, TotalCompletions: replicas}
	default:
		m.Replicated = &swarm.ReplicatedService{Replicas: replicas}
	}
	return m
}

func (c *converter) updates(p path, u *types.UpdateConfig, actions ...string) *swarm.UpdateConfig {
	if u == nil {
		return nil
	}
	c.oneOf(p.next("failure_action"), u.FailureAction, actions...)
	c.oneOf(p.next("order"), u.Order, "stop-first", "start-first")
	if u.MaxFailureRatio < 0 || u.MaxFailureRatio > 1 {
		c.fail(p.next("max_failure_ratio"), "%v must be between 0 and 1", u.MaxFailureRatio)
	}
	for key, d := range map[string]types.Duration{"delay": u.Delay, "monitor": u.Monitor} {
		if d < 0 {
			c.fail(p.next(key), "%v must not be negative", time.Duration(d))
		}
	}
	parallelism := uint64(1)
	if u.Parallelism != nil {
		parallelism = *u.Parallelism
	}
	return &swarm.UpdateConfig{
		Parallelism: parallelism, Delay: time.Duration(u.Delay), FailureAction: u.FailureAction,
		Monitor: time.Duration(u.Monitor), MaxFailureRatio: u.MaxFailureRatio, Order: u.Order,
	}
}

const neverDone = `a clone or another service waits for this one to complete, but it always restarts: set restart to "no" or on-failure`

func (c *converter) restart(p path, s types.ServiceConfig, d *types.DeployConfig) *swarm.RestartPolicy {
	if r := d.RestartPolicy; r != nil {
		if c.awaited[s.Name] && r.Condition == "any" {
			c.fail(p.next("deploy", "restart_policy", "condition"), "%s", neverDone)
		}
		c.oneOf(p.next("deploy", "restart_policy", "condition"), r.Condition, "none", "on-failure", "any")
		return &swarm.RestartPolicy{
			Condition: swarm.RestartPolicyCondition(r.Condition), Delay: duration(r.Delay), MaxAttempts: r.MaxAttempts, Window: duration(r.Window),
		}
	}
	policy, err := opts.ParseRestartPolicy(s.Restart)
	known := policy.IsNone() || policy.IsAlways() || policy.IsUnlessStopped() || policy.IsOnFailure()
	switch {
	case err != nil || !known:
		c.fail(p.next("restart"), "%q is not allowed: use no, always, unless-stopped or on-failure[:ATTEMPTS]", s.Restart)
	case c.awaited[s.Name] && (policy.IsAlways() || policy.IsUnlessStopped()):
		c.fail(p.next("restart"), "%s", neverDone)
	case policy.IsAlways(), policy.IsUnlessStopped():
		return &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionAny}
	case policy.IsOnFailure():
		return &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure, MaxAttempts: new(uint64(max(policy.MaximumRetryCount, 0)))} //nolint:gosec // not negative
	case s.Restart == "no" || c.awaited[s.Name]:
		return &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	}
	return nil
}

// runOnce names the services that have none of the keys of a server.
func (c *converter) runOnce() (names []string) {
	for key, s := range c.p.Services {
		d := cmp.Or(s.Deploy, &types.DeployConfig{})
		hasRestart := s.Restart != "" || d.RestartPolicy != nil
		hasReplicas := s.Scale != nil || d.Replicas != nil || d.Mode != ""
		hasPort := len(s.Ports) > 0 || len(s.Expose) > 0 || s.NetworkMode == "host"
		hasCheck := s.HealthCheck != nil && !s.HealthCheck.Disable
		if !hasRestart && !hasReplicas && !hasPort && !hasCheck {
			names = append(names, c.scope(key, ""))
		}
	}
	slices.Sort(names)
	return names
}

// findAwaited finds the services that a clone or another service waits for to complete. They become jobs.
func (c *converter) findAwaited() {
	c.awaited = map[string]bool{}
	for key := range c.cloneJobs {
		c.awaited[key] = true
	}
	for _, s := range c.p.Services {
		for name, d := range s.DependsOn {
			if d.Condition == api.Completed {
				c.awaited[name] = true
			}
		}
	}
}

func (c *converter) placement(p path, d *types.DeployConfig) *swarm.Placement {
	given := d.Placement
	out := &swarm.Placement{Constraints: given.Constraints, Preferences: []swarm.PlacementPreference{}, MaxReplicas: given.MaxReplicas}
	for _, preference := range given.Preferences {
		out.Preferences = append(out.Preferences, swarm.PlacementPreference{Spread: &swarm.SpreadOver{SpreadDescriptor: preference.Spread}})
	}
	p = p.next("deploy", "placement", "constraints")
	// A task that no node can take would block the deploy, but these services need none.
	unmet := c.failAt
	if d.Mode == "global" || d.Replicas != nil && *d.Replicas == 0 {
		unmet = c.noteAt
	}
	wanted := map[string]string{}
	for _, text := range given.Constraints {
		_, problem := constraint.ParseStrict(text)
		parsed, err := constraint.Parse([]string{text})
		if err != nil {
			c.failAt(p, text, "%q: %v", text, cmp.Or(problem, err))
			continue
		}
		switch key, value, negated := parsed[0].Parts(); {
		case problem != nil && parsed[0].Match(constraint.Facts{}): // such as node.role != master
			c.noteAt(p, text, "%q excludes no node: %v", text, problem)
		case problem != nil:
			unmet(p, text, "%q: %v", text, problem)
		case negated || strings.EqualFold(key, "node.ip"): // subnets can overlap
		case wanted[key] != "" && !strings.EqualFold(wanted[key], value):
			unmet(p, text, "%s cannot be both %s and %s: remove one", key, wanted[key], value)
		default:
			wanted[key] = value
		}
	}
	return out
}

func (c *converter) resources(p path, s types.ServiceConfig, d *types.DeployConfig) *swarm.ResourceRequirements {
	out := &swarm.ResourceRequirements{}
	limits := types.Resource{}
	if l := d.Resources.Limits; l != nil {
		limits = *l
	}
	for _, old := range []struct {
		key, now     string
		given, other float64
	}{
		{"cpus", "cpus", float64(s.CPUS), float64(limits.NanoCPUs)},
		{"mem_limit", "memory", float64(s.MemLimit), float64(limits.MemoryBytes)},
		{"pids_limit", "pids", float64(s.PidsLimit), float64(limits.Pids)},
	} {
		if old.given != 0 && old.other != 0 && old.given != old.other {
			c.fail(p.next(old.key), "conflicts with deploy.resources.limits.%s: remove one", old.now)
		}
	}
	limits.NanoCPUs = cmp.Or(limits.NanoCPUs, types.NanoCPUs(s.CPUS))
	limits.MemoryBytes, limits.Pids = cmp.Or(limits.MemoryBytes, s.MemLimit), cmp.Or(limits.Pids, s.PidsLimit)
	if d.Resources.Limits != nil || limits.NanoCPUs != 0 || limits.MemoryBytes != 0 || limits.Pids != 0 {
		p := p.next("deploy", "resources", "limits")
		out.Limits = &swarm.Limit{NanoCPUs: c.cpus(p, limits.NanoCPUs), MemoryBytes: c.memory(p, limits.MemoryBytes), Pids: limits.Pids}
	}
	if r := d.Resources.Reservations; r != nil {
		p := p.next("deploy", "resources", "reservations")
		out.Reservations = &swarm.Resources{NanoCPUs: c.cpus(p, r.NanoCPUs), MemoryBytes: c.memory(p, r.MemoryBytes)}
		for _, g := range r.GenericResources {
			if g.DiscreteResourceSpec != nil {
				out.Reservations.GenericResources = append(out.Reservations.GenericResources, swarm.GenericResource{
					DiscreteResourceSpec: &swarm.DiscreteGenericResource{Kind: g.DiscreteResourceSpec.Kind, Value: g.DiscreteResourceSpec.Value},
				})
			}
		}
		if l := out.Limits; l != nil && (l.NanoCPUs > 0 && out.Reservations.NanoCPUs > l.NanoCPUs || l.MemoryBytes > 0 && out.Reservations.MemoryBytes > l.MemoryBytes) {
			c.note(p, "the reservation exceeds the limit, so tasks reserve more than they can use")
		}
	}
	return out
}

// cpus: compose-go has them as a float32, whose shortest form is what was written.
func (c *converter) cpus(p path, n types.NanoCPUs) int64 {
	if n == 0 {
		return 0
	}
	nano, err := opts.ParseCPUs(strconv.FormatFloat(float64(n), 'f', -1, 32))
	const least = 1e6
	if err != nil || nano < least || math.IsInf(float64(n), 0) {
		c.fail(p.next("cpus"), "invalid CPU count %v: the minimum is 0.001", n)
	}
	return nano
}

func (c *converter) memory(p path, n types.UnitBytes) int64 {
	const least = 4 << 20
	if n != 0 && n < least {
		c.fail(p.next("memory"), `%d bytes is too small: the minimum is 4M`, n)
	}
	return int64(n)
}
