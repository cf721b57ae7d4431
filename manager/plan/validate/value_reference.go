package validate

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

// fileTarget is where a task finds a secret or config.
type fileTarget struct {
	field    string // of the spec
	kind     query.ValueKind
	source   string
	name     string
	uid, gid string
	mode     fs.FileMode
}

// path is that in the container.
func (t fileTarget) path() string {
	switch {
	case path.IsAbs(t.name):
		return path.Clean(t.name)
	case t.kind == query.ConfigValue:
		return path.Join("/", t.name)
	}
	return path.Join("/run/secrets", t.name)
}

// validateValues checks what can be said of a spec's references to secrets and
// configs without looking for them.
func validateValues(spec *swarm.ServiceSpec) error {
	c := spec.TaskTemplate.ContainerSpec
	targets, err := fileTargets(c)
	if err != nil {
		return err
	}
	taken := map[string]string{} // by path, who has it
	for _, m := range c.Mounts {
		taken[path.Clean(m.Target)] = "mount " + m.Target
	}
	names := map[string]string{} // by kind and name, the source
	for _, t := range targets {
		switch key := string(t.kind) + " " + t.name; {
		case t.name == "":
			return invalid(t.field, "malformed file %s reference, invalid target file name provided (%s)", t.kind, t.field)
		case names[key] != "":
			return invalid(t.field, "%s references '%s' and '%s' have a conflicting target: '%s'", t.kind, names[key], t.source, t.name)
		case taken[t.path()] != "":
			return invalid(t.field, "ContainerSpec: %s.File.Name: %s is already used by %s", t.field, t.path(), taken[t.path()])
		default:
			names[key] = t.source
		}
		taken[t.path()] = string(t.kind) + " " + t.source
		if err := t.check(); err != nil {
			return err
		}
	}
	return nil
}

// check refuses what would only come out on the node.
func (t fileTarget) check() error {
	for field, text := range map[string]string{"UID": t.uid, "GID": t.gid} {
		if n, err := strconv.ParseUint(text, 10, 32); text != "" && (err != nil || n > 1<<31-1) {
			return invalid(t.field, "ContainerSpec: invalid %s.File.%s %q: a number is expected", t.field, field, text)
		}
	}
	if strings.HasSuffix(t.name, "/") || t.path() == "/" || strings.ContainsRune(t.name, 0) {
		return invalid(t.field, "ContainerSpec: invalid %s.File.Name %q: a file name is expected", t.field, t.name)
	}
	return nil
}

// fileTargets lists where a container's secrets and configs go.
func fileTargets(c *swarm.ContainerSpec) (targets []fileTarget, err error) {
	for i, ref := range c.Secrets {
		switch {
		case ref == nil || ref.SecretID == "" || ref.SecretName == "":
			return nil, apierr.RPCInvalid("malformed secret reference (ContainerSpec.Secrets[%d] needs SecretID and SecretName)", i)
		case ref.File == nil:
			return nil, apierr.RPCInvalid("malformed secret reference, no target provided (ContainerSpec.Secrets[%d].File)", i)
		}
		f := ref.File
		targets = append(targets, fileTarget{fmt.Sprintf("Secrets[%d]", i), query.SecretValue, ref.SecretName, f.Name, f.UID, f.GID, f.Mode})
	}
	for i, ref := range c.Configs {
		switch {
		case ref != nil && ref.Runtime == nil && ref.File == nil:
			return nil, apierr.Invalid("invalid Config: either File or Runtime should be set (ContainerSpec.Configs[%d])", i)
		case ref != nil && ref.Runtime != nil && ref.File != nil:
			return nil, apierr.Invalid("invalid Config: cannot specify both File and Runtime (ContainerSpec.Configs[%d])", i)
		case ref == nil || ref.ConfigID == "" || ref.ConfigName == "":
			return nil, apierr.RPCInvalid("malformed config reference (ContainerSpec.Configs[%d] needs ConfigID and ConfigName)", i)
		case ref.Runtime != nil:
			return nil, apierr.Unsupported(fmt.Sprintf("ContainerSpec.Configs[%d].Runtime", i), "credential specs are for Windows nodes, remove it")
		}
		f := ref.File
		targets = append(targets, fileTarget{fmt.Sprintf("Configs[%d]", i), query.ConfigValue, ref.ConfigName, f.Name, f.UID, f.GID, f.Mode})
	}
	return targets, nil
}
