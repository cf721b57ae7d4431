package oneoff

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/api/tasklog"
	"shoal/core/assignment"
	"shoal/core/tasktemplate"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// copySpec returns a spec without a mode, whose task is that of parent but is not restarted. Its name has the infix.
func copySpec(v *state.View, parent *state.Service, infix, id string) (api.ServiceSpec, error) {
	const maxName, idLength = 63, 6
	var spec api.ServiceSpec
	policy := query.Deref(parent.Scheduling)
	data, err := json.Marshal(api.ServiceSpec{ // a deep copy
		TaskTemplate: parent.Spec.TaskTemplate, Run: cmp.Or(v.RunOf(parent), &runspec.Spec{}),
		Scheduling: &schedspec.Policy{NodeAffinity: policy.NodeAffinity, Tolerations: policy.Tolerations},
	})
	if err == nil {
		err = json.Unmarshal(data, &spec)
	}
	if err != nil {
		return spec, err
	}
	spec.Run.CSI = nil
	name := parent.Spec.Name
	spec.Name = name[:min(len(name), maxName-len(infix)-idLength)] + infix + id[:min(len(id), idLength)]
	spec.Labels = accessLabels(parent.Spec.Labels)
	spec.Labels[stackspec.OneOffLabel] = name
	spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	return spec, nil
}

// deriveSpec returns the valid spec of the temporary job.
func deriveSpec(v *state.View, parent *state.Service, replica *state.Task, serviceID string, r api.OneOffRequest) (api.ServiceSpec, error) {
	spec, err := copySpec(v, parent, "-run-", serviceID)
	if err != nil {
		return spec, err
	}
	spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
	removeTraffic(&spec)
	spec.TaskTemplate.ContainerSpec.Labels[stackspec.OneOffLabel] = parent.Spec.Name // snapshots run no commands in it
	useSlot(&spec, replica.Slot)
	applyRequest(&spec, r)
	useDataOf(&spec.TaskTemplate, parent, replica)
	if replica.NodeID == "" { // any node may be chosen, and must not put an empty directory in place of the data
		spec.Run.Binds = slices.DeleteFunc(spec.Run.Binds, func(b runspec.Bind) bool { return b.Archive == "" })
	}
	err = validate.CheckSpec(&spec)
	return spec, err
}

// accessLabels returns the labels that limit who may use a task, what it may do, and what is kept of it.
func accessLabels(labels map[string]string) map[string]string {
	kept := map[string]string{}
	for _, key := range []string{stackspec.Label, stackspec.CloneLabel, assignment.SocketLabel, tasklog.KeepLabel} {
		if value, ok := labels[key]; ok {
			kept[key] = value
		}
	}
	return kept
}

// removeTraffic removes the ports, names and addresses of the service, and the labels that proxies route by.
func removeTraffic(spec *api.ServiceSpec) {
	c, run := spec.TaskTemplate.ContainerSpec, spec.Run
	spec.EndpointSpec = &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR}
	for i := range spec.TaskTemplate.Networks {
		spec.TaskTemplate.Networks[i].Aliases = nil
	}
	c.Hostname, c.Labels = "", accessLabels(c.Labels)
	run.Ports, run.Addresses, run.MacAddress, run.PublishAllPorts, run.Identity = nil, nil, "", false, ""
}

// applyRequest makes the command the only thing that the task runs.
func applyRequest(spec *api.ServiceSpec, r api.OneOffRequest) {
	c, run := spec.TaskTemplate.ContainerSpec, spec.Run
	c.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	run.Probes, run.PostStart, run.PreStop, run.InitContainers, run.Sidecars = nil, nil, nil, nil, nil
	run.Pod, run.StartOrder = false, nil
	if len(r.Args)+len(r.Entrypoint) > 0 {
		c.Args, run.ExpandArgs = r.Args, false
	}
	if len(r.Entrypoint) > 0 {
		c.Command = r.Entrypoint
	}
	c.User, c.Dir = cmp.Or(r.User, c.User), cmp.Or(r.Dir, c.Dir)
	c.TTY, c.OpenStdin, run.StdinOnce = r.TTY, r.Stdin, r.Stdin
	for _, variable := range r.Env {
		name, _, _ := strings.Cut(variable, "=")
		c.Env = slices.DeleteFunc(c.Env, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		c.Env = append(c.Env, strings.ReplaceAll(variable, "{{", tasktemplate.LiteralBraces))
		run.Env = slices.DeleteFunc(run.Env, func(old runspec.EnvVar) bool { return old.Name == name })
	}
}

var slotTemplate = regexp.MustCompile(`\{\{\s*\.Task\.Slot\s*\}\}`)

// useSlot gives variables the slot and ordinal of the replica whose data the task mounts.
func useSlot(spec *api.ServiceSpec, slot int) {
	if slot == 0 {
		return
	}
	env := spec.TaskTemplate.ContainerSpec.Env
	for i := range env {
		env[i] = slotTemplate.ReplaceAllString(env[i], strconv.Itoa(slot))
	}
	for i, variable := range spec.Run.Env {
		if variable.Field == runspec.FieldTaskOrdinal {
			spec.Run.Env[i] = runspec.EnvVar{Name: variable.Name, Value: strconv.Itoa(slot - 1)}
		}
	}
}

// useDataOf makes the mounts refer to the data of a replica. The scheduler finds the node of a
// volume, but not that of a path on the host.
func useDataOf(task *swarm.TaskSpec, parent *state.Service, replica *state.Task) {
	var scope tasktemplate.Scope
	scope.Service.ID, scope.Service.Name, scope.Service.Labels = parent.ID, parent.Spec.Name, parent.Spec.Labels
	// The worker expands these.
	scope.Task.ID, scope.Task.Name, scope.Task.Slot = "{{.Task.ID}}", "{{.Task.Name}}", "{{.Node.ID}}"
	scope.Node.ID, scope.Node.Hostname = "{{.Node.ID}}", "{{.Node.Hostname}}"
	scope.Node.Platform = swarm.Platform{OS: "{{.Node.Platform.OS}}", Architecture: "{{.Node.Platform.Architecture}}"}
	if replica.Slot > 0 {
		scope.Task.Slot = strconv.Itoa(replica.Slot)
	}
	sameNode := isGlobal(parent)
	for i := range task.ContainerSpec.Mounts {
		m := &task.ContainerSpec.Mounts[i]
		if source, err := scope.Expand(m.Source); err == nil { // the worker reports an error
			m.Source = source
		}
		sameNode = sameNode || m.Type == mount.TypeBind && m.Source != stackspec.ShippedSource || tasktemplate.RefersTo(m.Source, ".Node")
	}
	if sameNode && replica.NodeID != "" {
		task.Placement = cmp.Or(task.Placement, &swarm.Placement{})
		task.Placement.Constraints = append(task.Placement.Constraints, "node.id=="+replica.NodeID)
	}
}
