package executor

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/executor/taskenv"
	"shoal/worker/file"
)

// withFeatures applies the options that the worker implements itself to a container whose
// image is present.
func (e *Executor) withFeatures(ctx context.Context, o order, s engine.Spec) (engine.Spec, error) {
	features := hooksOf(o.task).Features
	if group := hooksOf(o.owner).FSGroup; group != nil {
		s.HostConfig.GroupAdd = append(slices.Clone(s.HostConfig.GroupAdd), strconv.FormatUint(uint64(group.GID), 10))
	}
	if len(features.Env) == 0 && !features.ExpandArgs && !features.NonRoot && !hasVolumes(o.owner) {
		return s, e.keepImageVolumes(ctx, o, s, s.HostConfig.Mounts)
	}
	image, err := e.cfg.Engine.Image(ctx, s.Config.Image)
	if err != nil {
		return s, err
	}
	if features.NonRoot {
		if err := requireNonRoot(s.Config, image.User); err != nil {
			return s, taskstate.ReasonRunsAsRoot.Wrap(err)
		}
	}
	r := resolver{e: e, task: o.owner, node: o.host.node, capacity: o.host.capacity, env: s.Config.Env}
	env, err := taskenv.Resolve(s.Config.Env, features.Env, r.variable)
	if err != nil {
		return s, err
	}
	if err := env.Apply(s.Config, features.ExpandArgs, image.HasEntrypoint); err != nil {
		return s, err
	}
	mounts, err := e.mountVolumes(ctx, o, r, env, s.HostConfig)
	if err != nil {
		return s, err
	}
	return s, e.keepImageVolumes(ctx, o, s, mounts)
}

// requireNonRoot accepts only a numeric user, like the kubelet: a name could stand for root.
func requireNonRoot(config *container.Config, imageUser string) error {
	user, _, _ := strings.Cut(config.User, ":")
	if user == "" {
		user, _, _ = strings.Cut(imageUser, ":")
		if config.User != "" { // with only a group, the engine would use root
			config.User = user + config.User
		}
	}
	switch uid, err := strconv.ParseUint(user, 10, 32); {
	case user == "" || user == "root" || err == nil && uid == 0:
		return apierr.Precondition("the container must not run as root, but it would; set a numeric user other than 0")
	case err != nil:
		return apierr.Precondition("the container must not run as root, and user %q cannot be verified; set a numeric user", user)
	}
	return nil
}

// hostnameOf returns the hostname of a task as a template, or "" for the engine's default.
func hostnameOf(t assignment.Task) string {
	run, given := t.Spec.Run, t.Spec.Task.ContainerSpec.Hostname
	switch {
	case run == nil || run.UTSMode.IsHost():
	case run.Identity != "" && t.Slot > 0:
		return run.Identity + "-" + strconv.Itoa(t.Slot-1)
	case given == "" && !runspec.OnHostNetwork(t.Spec.Task.Networks) && needsHostname(run):
		return t.ID
	}
	return given
}

// needsHostname reports whether the hostname must be known before the main container
// exists, so that it cannot be that container's ID.
func needsHostname(run *runspec.Spec) bool {
	inEnv := func(v runspec.EnvVar) bool { return v.Field == runspec.FieldTaskHostname }
	inFile := func(f runspec.File) bool { return f.Field == runspec.FieldTaskHostname }
	return len(run.InitContainers) > 0 || slices.ContainsFunc(run.Env, inEnv) ||
		slices.ContainsFunc(run.Sidecars, func(c runspec.Container) bool { return slices.ContainsFunc(c.Env, inEnv) }) ||
		slices.ContainsFunc(run.Volumes, func(v runspec.Volume) bool {
			return v.Directory != nil && slices.ContainsFunc(v.Directory.Files, inFile)
		})
}

// resolver looks up what the variables and files of a task refer to.
type resolver struct {
	e        *Executor
	task     assignment.Task
	node     Node
	capacity swarm.Resources
	env      []string // for templates in secrets and configs
}

func (r resolver) variable(v runspec.EnvVar) (taskenv.Value, error) {
	if c := v.Capacity; c != nil {
		amount, unit := r.capacity.NanoCPUs, c.NanoCPUs
		if unit == 0 {
			amount, unit = r.capacity.MemoryBytes, c.MemoryBytes
		}
		return taskenv.Value{Text: strconv.FormatInt((amount-1)/unit+1, 10)}, nil
	}
	f, secret, err := r.file(runspec.File{Secret: v.Secret, Config: v.Config, Field: v.Field})
	return taskenv.Value{Text: string(f.Data), Secret: secret}, err
}

// file returns the content and owner of a file, and whether it may contain a secret.
func (r resolver) file(f runspec.File) (_ file.File, secret bool, _ error) {
	switch {
	case f.Field != "":
		text, err := r.field(f.Field)
		return file.File{Data: []byte(text)}, false, err
	case f.Secret == "" && f.Config == "":
		return file.File{Data: []byte(f.Content)}, false, nil
	case r.e.cfg.Values == nil:
		return file.File{}, false, apierr.Precondition("Secrets and Configs are not available on this node")
	}
	refs, err := references(r.task)
	if err != nil {
		return file.File{}, false, err
	}
	want := fileRef{secret: f.Secret != "", target: cmp.Or(f.Secret, f.Config)}
	i := slices.IndexFunc(refs, func(ref fileRef) bool { return ref.secret == want.secret && ref.path() == want.path() })
	if i < 0 {
		return file.File{}, false, apierr.Invalid("the service has no %s with the target %s", want.kind(), want.target)
	}
	value, err := r.e.value(refs[i])
	if err != nil {
		return file.File{}, false, err
	}
	out, err := payload{scope: scopeOf(r.task, r.node), refs: refs, env: r.env, value: r.e.value}.file(refs[i])
	return out, want.secret || value.Template, err // a template can include secrets
}

func (r resolver) field(f runspec.Field) (string, error) {
	switch f {
	case runspec.FieldTaskID:
		return r.task.ID, nil
	case runspec.FieldTaskHostname:
		name, err := scopeOf(r.task, r.node).Expand(hostnameOf(r.task))
		return cmp.Or(name, r.node.Hostname), err
	case runspec.FieldTaskOrdinal:
		if r.task.Job {
			return strconv.Itoa(r.task.Slot), nil
		}
		return strconv.Itoa(max(r.task.Slot-1, 0)), nil
	case runspec.FieldTaskIP, runspec.FieldTaskIPs:
		return r.addresses(f == runspec.FieldTaskIPs)
	case runspec.FieldNodeHostname:
		return r.node.Hostname, nil
	case runspec.FieldNodeIP:
		return r.nodeAddress()
	}
	return "", apierr.Precondition("field %q is not supported on this node", f)
}

func (r resolver) addresses(all bool) (string, error) {
	if runspec.OnHostNetwork(r.task.Spec.Task.Networks) {
		return r.nodeAddress()
	}
	i := slices.IndexFunc(r.task.Networks, func(n assignment.TaskNetwork) bool { return !n.Ingress && len(n.Addrs) > 0 })
	if i < 0 {
		return "", apierr.Precondition("the task has no address before it starts; attach the service to an overlay network")
	}
	var list []string
	for _, p := range slices.SortedFunc(slices.Values(r.task.Networks[i].Addrs), netip.Prefix.Compare) { // IPv4 first
		list = append(list, p.Addr().String())
	}
	if !all {
		list = list[:1]
	}
	return strings.Join(list, ","), nil
}

func (r resolver) nodeAddress() (string, error) {
	if r.e.cfg.NodeAddr == nil {
		return "", apierr.Precondition("this node has no address")
	}
	addr := r.e.cfg.NodeAddr()
	if !addr.IsValid() {
		return "", apierr.Unavailable("waiting for a manager to send the address of this node")
	}
	return addr.String(), nil
}
