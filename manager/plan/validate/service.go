package validate

import (
	"cmp"
	"math"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

const (
	maxServiceName = 63 // of a DNS label
	// maxReplicas is beyond any cluster: a typing error must not fill the
	// managers' memory with tasks.
	maxReplicas = 1_000_000
)

// validateService checks a canonical spec: first what Swarm refuses, in its
// words, then what this version of shoal cannot honour yet.
func validateService(spec *swarm.ServiceSpec) error {
	if err := checkEnums(spec); err != nil {
		return err
	}
	return cmp.Or(
		apierr.At("Name", validateName(spec)),
		Labels("Labels", spec.Labels),
		apierr.At("Mode.Replicated.Replicas", validateMode(spec)),
		apierr.At("TaskTemplate", validateTask(spec)),
		validateJob(spec),
		validateUpdate("UpdateConfig", spec.UpdateConfig),
		validateUpdate("RollbackConfig", spec.RollbackConfig),
		apierr.At("EndpointSpec.Ports", validateEndpoint(spec)),
		apierr.At("TaskTemplate.Networks", validateNetworks(spec)),
		apierr.At("TaskTemplate.ContainerSpec", validateValues(spec)),
		validateSocketLabel(spec),
		checkLater(spec),
	)
}

// checkEnums refuses words that mean nothing. Swarm takes unknown protocols
// and publish modes for the default.
func checkEnums(spec *swarm.ServiceSpec) error {
	modes := 0
	for _, set := range []bool{spec.Mode.Replicated != nil, spec.Mode.Global != nil, spec.Mode.ReplicatedJob != nil, spec.Mode.GlobalJob != nil} {
		if set {
			modes++
		}
	}
	if modes > 1 {
		return apierr.Invalid("must specify only one service mode")
	}
	if err := checkRuntime(spec.TaskTemplate); err != nil {
		return err
	}
	for _, u := range []*swarm.UpdateConfig{spec.UpdateConfig, spec.RollbackConfig} {
		if u == nil {
			continue
		}
		switch u.FailureAction {
		case "", swarm.UpdateFailureActionPause, swarm.UpdateFailureActionContinue, swarm.UpdateFailureActionRollback:
		default:
			return apierr.Invalid("unrecognized update failure action %s", u.FailureAction)
		}
		if u.Order != "" && u.Order != swarm.UpdateOrderStopFirst && u.Order != swarm.UpdateOrderStartFirst {
			return apierr.Invalid("unrecognized update order %s", u.Order)
		}
	}
	if p := spec.TaskTemplate.RestartPolicy; p != nil {
		switch p.Condition {
		case swarm.RestartPolicyConditionNone, swarm.RestartPolicyConditionOnFailure, swarm.RestartPolicyConditionAny:
		default:
			return apierr.At("TaskTemplate.RestartPolicy.Condition", apierr.Invalid("invalid RestartCondition: %q", p.Condition))
		}
	}
	if e := spec.EndpointSpec; e != nil && e.Mode != swarm.ResolutionModeVIP && e.Mode != swarm.ResolutionModeDNSRR {
		return apierr.At("EndpointSpec.Mode", apierr.Invalid("invalid resolution mode: %q", e.Mode))
	}
	return nil
}

func checkRuntime(t swarm.TaskSpec) error {
	switch {
	case t.Runtime == swarm.RuntimePlugin && t.PluginSpec != nil:
		return apierr.Unsupported("TaskTemplate.PluginSpec", `install plugins with "docker plugin install" on each node`)
	case t.Runtime != swarm.RuntimeContainer && t.Runtime != swarm.RuntimePlugin, t.NetworkAttachmentSpec != nil:
		return apierr.Invalid("unsupported runtime")
	case t.ContainerSpec == nil || t.PluginSpec != nil:
		return apierr.Invalid("mismatched Runtime and *Spec fields")
	}
	return nil
}

func validateName(spec *swarm.ServiceSpec) error {
	switch name := spec.Name; {
	case name == "":
		return apierr.RPCInvalid("meta: name must be provided")
	case len(name) > maxServiceName:
		return apierr.RPCInvalid("name must be 63 characters or fewer")
	case !isServiceName(name):
		return apierr.RPCInvalid("name must be valid as a DNS name component")
	}
	return nil
}

// isServiceName: letters, digits, and inside also '-' and '_'.
func isServiceName(name string) bool {
	return Every(name, func(c byte) bool { return IsAlphanumeric(c) || c == '-' || c == '_' }) &&
		IsAlphanumeric(name[0]) && IsAlphanumeric(name[len(name)-1])
}

// Labels checks labels. field names them in the error.
func Labels(field string, labels map[string]string) error {
	for k := range labels {
		if strings.TrimSpace(k) == "" {
			return invalid("Labels", "%s: a label needs a key", field)
		}
	}
	return nil
}

// validateJob: a job is not updated, it runs again.
func validateJob(spec *swarm.ServiceSpec) error {
	if query.IsJob(spec.Mode) && spec.UpdateConfig != nil {
		return invalid("UpdateConfig", "Jobs may not have an update config: remove UpdateConfig")
	}
	job := spec.Mode.ReplicatedJob
	if job == nil {
		return nil
	}
	if n := *job.MaxConcurrent; n > maxReplicas {
		return invalid("Mode", "Mode.ReplicatedJob.MaxConcurrent: %d exceeds the limit of %d tasks per service", n, maxReplicas)
	}
	if n := *job.TotalCompletions; n > maxReplicas {
		return invalid("Mode", "Mode.ReplicatedJob.TotalCompletions: %d exceeds the limit of %d tasks per service", n, maxReplicas)
	}
	return nil
}

func validateMode(spec *swarm.ServiceSpec) error {
	switch m := spec.Mode.Replicated; {
	case m == nil:
		return nil
	case *m.Replicas > math.MaxInt64:
		return apierr.RPCInvalid("Number of replicas must be non-negative") // what Swarm sees of such a number
	case *m.Replicas > maxReplicas:
		return apierr.RPCInvalid("Mode.Replicated.Replicas: %d exceeds the limit of %d per service", *m.Replicas, maxReplicas)
	}
	return nil
}

func validateUpdate(field string, u *swarm.UpdateConfig) error {
	switch {
	case u == nil:
		return nil
	case u.Delay < 0:
		return invalid(field+".Delay", "TaskSpec: update-delay cannot be negative (%s.Delay)", field)
	case u.Monitor < 0:
		return invalid(field+".Monitor", "TaskSpec: update-monitor cannot be negative (%s.Monitor)", field)
	case !(u.MaxFailureRatio >= 0 && u.MaxFailureRatio <= 1):
		return invalid(field, "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1 (%s.MaxFailureRatio)", field)
	}
	return nil
}

// checkLater refuses what a later version will do, with a way out.
func checkLater(spec *swarm.ServiceSpec) error {
	c := spec.TaskTemplate.ContainerSpec
	switch {
	case c.Privileges != nil && c.Privileges.CredentialSpec != nil:
		return apierr.Unsupported("ContainerSpec.Privileges.CredentialSpec", "it is Windows-only, remove it")
	}
	return nil
}

// IsAlphanumeric reports whether c is an ASCII letter or digit.
func IsAlphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

// Every reports whether ok accepts every byte of s.
func Every(s string, ok func(byte) bool) bool {
	for i := range len(s) {
		if !ok(s[i]) {
			return false
		}
	}
	return true
}
