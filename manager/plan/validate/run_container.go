package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/internal/text/lazyregexp"
)

const (
	maxTaskContainers = 32 // init containers and sidecars together
	maxEnvVars        = 2000
	maxEnvBytes       = 128<<10 - 1 // of NAME=VALUE; the kernel's limit
)

var partNamePattern = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_-]{0,62}$`)

// isPartName reports whether name can identify a container or a volume within a task.
func isPartName(name string) bool {
	return partNamePattern.MatchString(name)
}

// validateTaskParts checks the volumes, variables and further containers of a task.
func validateTaskParts(r *runspec.Spec, spec *swarm.ServiceSpec) error {
	main := spec.TaskTemplate.ContainerSpec
	if len(r.InitContainers)+len(r.Sidecars) > maxTaskContainers {
		return apierr.RPCInvalid("invalid Run.InitContainers and Run.Sidecars: use at most %d containers", maxTaskContainers)
	}
	if r.MainName != "" && !isPartName(r.MainName) {
		return apierr.RPCInvalid("invalid Run.MainName %q: use up to 63 letters, digits, '-' and '_'", shortened(r.MainName))
	}
	p, err := newTaskParts(r, main)
	if err != nil {
		return err
	}
	if err := cmp.Or(apierr.At("Volumes", p.checkVolumes()), p.checkFeatures("Run", &r.Features, main, r.Tmpfs)); err != nil {
		return err
	}
	names := map[string]bool{}
	for i, c := range slices.Concat(r.InitContainers, r.Sidecars) {
		list, init := "InitContainers", i < len(r.InitContainers)
		if !init {
			list, i = "Sidecars", i-len(r.InitContainers)
		}
		field, byName := fmt.Sprintf("Run.%s[%d]", list, i), list+"["+c.Name+"]"
		if !isPartName(c.Name) || names[c.Name] {
			return invalid(byName, "invalid %s.Name %q: use a unique name of up to 63 letters, digits, '-' and '_'", field, shortened(c.Name))
		}
		names[c.Name] = true
		if err := validateFurtherContainer(spec, &c, init); err != nil {
			return apierr.At(byName, fmt.Errorf("%w (in %s, container %s)", err, field, c.Name))
		}
		if err := p.checkFeatures(field, &c.Features, &c.Spec, c.Tmpfs); err != nil {
			return apierr.At(byName, err)
		}
	}
	return validatePod(r, names)
}

// validatePod checks the start order against the names of the further containers, which it consumes.
func validatePod(r *runspec.Spec, unused map[string]bool) error {
	if !r.Pod && len(r.StartOrder) > 0 {
		return invalid("StartOrder", "invalid Run.StartOrder: it requires Run.Pod; set that, or remove the order")
	}
	for i, name := range r.StartOrder {
		if !unused[name] {
			return invalid("StartOrder", "invalid Run.StartOrder[%d] %q: name an init container or a sidecar, and each only once", i, shortened(name))
		}
		delete(unused, name)
	}
	for _, c := range r.InitContainers {
		if r.Pod && unused[c.Name] {
			return invalid("StartOrder", "invalid Run.StartOrder: add the init container %s", c.Name)
		}
	}
	return nil
}

func validCapacity(v runspec.EnvVar) bool {
	c := v.Capacity
	return c == nil || min(c.NanoCPUs, c.MemoryBytes) == 0 && max(c.NanoCPUs, c.MemoryBytes) > 0 && v == runspec.EnvVar{Name: v.Name, Capacity: c}
}

// validateFurtherContainer checks an init container or a sidecar like a main container.
func validateFurtherContainer(service *swarm.ServiceSpec, c *runspec.Container, init bool) error {
	own, run := c.Spec, c.Options()
	own.Isolation = cmp.Or(own.Isolation, "default")
	switch {
	case len(own.Secrets)+len(own.Configs) > 0:
		return apierr.RPCInvalid("Spec cannot have Secrets or Configs: add them to the service, and refer to them in Env or in a volume")
	case slices.ContainsFunc(own.Mounts, func(m mount.Mount) bool { return m.Type != mount.TypeTmpfs || runspec.Unmounted(m.Target) }):
		return apierr.RPCInvalid("Spec.Mounts can have only tmpfs mounts: add others to the service and to Run.Volumes, and use Mounts")
	case own.Hostname != "" || len(own.Hosts) > 0 || own.DNSConfig != nil:
		return apierr.RPCInvalid("Spec cannot have Hostname, Hosts or DNSConfig: set them on the service, whose network identity it shares")
	case init && len(c.PostStart)+len(c.PreStop) > 0:
		return apierr.RPCInvalid("an init container cannot have PostStart or PreStop: add the commands to its own")
	}
	for key := range own.Sysctls {
		if !init && strings.HasPrefix(key, "net.") {
			return apierr.RPCInvalid("a sidecar cannot set the sysctl %s: set it on the service, whose network namespace it shares", key)
		}
	}
	spec := &swarm.ServiceSpec{Annotations: service.Annotations, TaskTemplate: swarm.TaskSpec{ContainerSpec: &own}}
	resources := &swarm.ResourceRequirements{Limits: c.Limits}
	return cmp.Or(
		apierr.At("Spec", validateContainer(spec)), validateResources(resources), validateImageRun(run), validateNamespaces(run, &own),
		validateSecurityOpts(run.SecurityOpt, own.Privileges), validateHooks("PostStart", run.PostStart), validateHooks("PreStop", run.PreStop),
		validateRunMaps(run, &own), validateRunResources(&run.Resources, resources),
	)
}

func (p taskParts) checkFeatures(field string, f *runspec.Features, c *swarm.ContainerSpec, tmpfs map[string]string) error {
	if len(f.Env) > maxEnvVars {
		return invalid("Env", "invalid %s.Env: use at most %d variables", field, maxEnvVars)
	}
	for i, v := range f.Env {
		field := fmt.Sprintf("%s.Env[%d]", field, i)
		switch {
		case v.Name == "" || strings.Contains(v.Name, "=") || strings.ContainsFunc(v.Name, unicode.IsControl):
			return invalid("Env", "invalid %s.Name: use a name without '=' and control characters", field)
		case !validCapacity(v):
			return invalid("Env", "invalid %s.Capacity: set either NanoCPUs or MemoryBytes to a positive unit, and no other source", field)
		case strings.ContainsRune(v.Value, 0) || len(v.Name)+len(v.Value) >= maxEnvBytes:
			return invalid("Env", "invalid %s.Value of %s: use less than 128 KiB and no NUL byte, or pass it as a file", field, shortened(v.Name))
		}
		if err := p.checkSource(field, "Value", runspec.File{Content: v.Value, Secret: v.Secret, Config: v.Config, Field: v.Field}); err != nil {
			return apierr.At("Env", err)
		}
	}
	if user, _, _ := strings.Cut(c.User, ":"); f.NonRoot && (user == "0" || user == "root") {
		return invalid("NonRoot", "conflicting options: %s.NonRoot and the user %q; set a numeric user other than 0", field, c.User)
	}
	return apierr.At("Mounts", p.checkMounts(field, f.Mounts, c, tmpfs))
}
