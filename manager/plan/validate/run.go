package validate

import (
	"cmp"
	"encoding/json"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/platform"
	"shoal/internal/text/plain"
)

// Run checks what the engine would refuse on every node, and what one
// half of a service's spec cannot have with the other.
func Run(r *runspec.Spec, spec *swarm.ServiceSpec) error {
	if r == nil {
		return nil
	}
	return apierr.At("Run", cmp.Or(
		validateImageRun(r),
		validateNamespaces(r, spec.TaskTemplate.ContainerSpec),
		apierr.At("MacAddress", validateMacAddress(r.MacAddress, spec)),
		apierr.At("ExposedPorts", validateExposed(r.ExposedPorts)),
		apierr.At("Ports", validateBoundPorts(r.Ports, spec)),
		apierr.At("Addresses", validateAddresses(r.Addresses)),
		apierr.At("SecurityOpt", validateSecurityOpts(r.SecurityOpt, spec.TaskTemplate.ContainerSpec.Privileges)),
		apierr.At("Binds", validateBinds(r.Binds)),
		apierr.At("Identity", validateIdentity(r, spec)),
		apierr.At("PostStart", validateHooks("PostStart", r.PostStart)),
		apierr.At("PreStop", validateHooks("PreStop", r.PreStop)),
		apierr.At("CSI", validateCSI(r.CSI, spec)),
		validateProbes(r),
		validateTaskParts(r, spec),
		validateRunMaps(r, spec.TaskTemplate.ContainerSpec),
		validateRunResources(&r.Resources, spec.TaskTemplate.Resources),
	))
}

func validateBinds(binds []runspec.Bind) error {
	for i, b := range binds {
		if !path.IsAbs(b.Target) && !isTemplate(b.Target) {
			return apierr.RPCInvalid("invalid Run.Binds[%d].Target %q, expected the target of a bind mount", i, b.Target)
		}
	}
	return nil
}

func isPlatform(text string) bool {
	_, err := platform.Parse(text)
	return err == nil
}

func validateImageRun(r *runspec.Spec) error {
	switch r.Pull {
	case "", runspec.PullAlways, runspec.PullMissing, runspec.PullNever:
	default:
		return invalid("Pull", "invalid Run.Pull %q, allowed values are always, missing and never", r.Pull)
	}
	if r.Platform != "" && !isPlatform(r.Platform) {
		return invalid("Platform", "invalid Run.Platform %q, expected OS[/ARCH[/VARIANT]], such as linux/arm64", r.Platform)
	}
	switch _, err := digest.Parse(r.ImageID); {
	case r.ImageID == "":
	case err != nil || !strings.HasPrefix(r.ImageID, "sha256:"):
		return apierr.RPCInvalid("invalid Run.ImageID %q, expected sha256: and 64 hexadecimal digits", r.ImageID)
	case r.Pull == runspec.PullAlways:
		return invalid("Pull", "conflicting options: Run.ImageID refers to a local image, but Run.Pull is always")
	}
	return nil
}

func validateNamespaces(r *runspec.Spec, c *swarm.ContainerSpec) error {
	for _, mode := range []struct {
		field, given string
		allowed      []string
	}{
		{"IpcMode", string(r.IpcMode), []string{"none", "private", "shareable", "host"}},
		{"PidMode", string(r.PidMode), []string{"host"}},
		{"UTSMode", string(r.UTSMode), []string{"host"}},
		{"UsernsMode", string(r.UsernsMode), []string{"host"}},
		{"CgroupnsMode", string(r.CgroupnsMode), []string{"private", "host"}},
	} {
		if strings.HasPrefix(mode.given, "container:") {
			return invalid(mode.field,
				"invalid Run.%s %q: a task cannot share a namespace with another container, allowed values are %s", mode.field, mode.given, strings.Join(mode.allowed, ", "))
		}
		if mode.given != "" && !slices.Contains(mode.allowed, mode.given) {
			return invalid(mode.field, "invalid Run.%s %q, allowed values are %s", mode.field, mode.given, strings.Join(mode.allowed, ", "))
		}
	}
	switch {
	case r.UTSMode == "host" && c.Hostname != "":
		return invalid("UTSMode", "conflicting options: hostname and the UTS mode (ContainerSpec.Hostname, Run.UTSMode)")
	case r.UTSMode == "host" && r.Domainname != "":
		return invalid("UTSMode", "conflicting options: domainname and the UTS mode (Run.Domainname, Run.UTSMode)")
	case !isDomainname(r.Domainname):
		return invalid("Domainname", "invalid Run.Domainname %q: at most 253 letters, digits, '-', '_' and '.' are allowed", r.Domainname)
	case r.ShmSize < 0:
		return invalid("ShmSize", "SHM size can not be less than 0 (Run.ShmSize is %d)", r.ShmSize)
	}
	return nil
}

// validateMacAddress: on networks of the cluster the hardware address follows
// from the IP address, so that all nodes know it.
func validateMacAddress(address string, spec *swarm.ServiceSpec) error {
	if address == "" {
		return nil
	}
	if mac, err := net.ParseMAC(address); err != nil || len(mac) != 6 {
		return apierr.RPCInvalid("%s is not a valid mac address (Run.MacAddress)", address)
	}
	for _, n := range spec.TaskTemplate.Networks {
		if n.Target != "bridge" {
			return apierr.RPCInvalid("Run.MacAddress requires the bridge network, but the service is on network %s", n.Target)
		}
	}
	if e := spec.EndpointSpec; e != nil {
		for _, p := range e.Ports {
			if p.PublishMode == swarm.PortConfigPublishModeIngress {
				return apierr.RPCInvalid("Run.MacAddress requires the bridge network, but the service publishes port %d on the routing mesh: use mode=host", p.TargetPort)
			}
		}
	}
	return nil
}

func validateExposed(ports []string) error {
	for i, port := range ports {
		number, protocol, _ := strings.Cut(port, "/")
		n, err := strconv.ParseUint(number, 10, 16)
		if err != nil || n == 0 || !slices.Contains([]string{"tcp", "udp", "sctp"}, protocol) {
			return apierr.RPCInvalid("invalid Run.ExposedPorts[%d] %q, expected PORT/tcp, PORT/udp or PORT/sctp", i, port)
		}
	}
	return nil
}

func validateHooks(field string, hooks []runspec.Hook) error {
	for i, h := range hooks {
		field := "Run." + field + "[" + itoa(i) + "]"
		switch {
		case len(h.Cmd) == 0 || h.Cmd[0] == "":
			return apierr.RPCInvalid("invalid %s: Cmd is required", field)
		case h.WorkingDir != "" && !path.IsAbs(h.WorkingDir):
			return apierr.RPCInvalid("invalid %s.WorkingDir: path %q must be absolute", field, h.WorkingDir)
		}
		for j, variable := range h.Env {
			if name, _, _ := strings.Cut(variable, "="); name == "" {
				return apierr.RPCInvalid("invalid %s.Env[%d]: expected NAME=VALUE", field, j)
			}
		}
	}
	return nil
}

// validateSecurityOpts also refuses what ContainerSpec.Privileges says already.
func validateSecurityOpts(options []string, p *swarm.Privileges) error {
	if p == nil {
		p = &swarm.Privileges{}
	}
	said := map[string]bool{
		"label": p.SELinuxContext != nil, "apparmor": p.AppArmor != nil && p.AppArmor.Mode != "",
		"seccomp": p.Seccomp != nil && p.Seccomp.Mode != "", "no-new-privileges": p.NoNewPrivileges,
	}
	for i, opt := range options {
		field := "Run.SecurityOpt[" + itoa(i) + "]"
		key, value, found := strings.Cut(opt, "=")
		if !found && key != "no-new-privileges" {
			key, value, found = strings.Cut(opt, ":")
		}
		switch {
		case !securityOptAllowed(key, value, found):
			return apierr.RPCInvalid("invalid --security-opt %d: %q (%s): allowed values are label=, apparmor=, seccomp=unconfined|builtin|JSON, no-new-privileges[=true|false], writable-cgroups=true|false and systempaths=unconfined", i+1, shortened(opt), field)
		case said[key]:
			return apierr.RPCInvalid("%s: %s is already set by ContainerSpec.Privileges", field, key)
		}
	}
	return nil
}

func securityOptAllowed(key, value string, found bool) bool {
	switch key {
	case "label", "apparmor":
		return value != ""
	case "seccomp":
		return value == "unconfined" || value == "builtin" || json.Valid([]byte(value))
	case "no-new-privileges":
		_, err := strconv.ParseBool(value)
		return !found || err == nil
	case "writable-cgroups":
		_, err := strconv.ParseBool(value)
		return err == nil
	case "systempaths":
		return value == "unconfined"
	}
	return false
}

// shortened keeps a profile out of a message.
func shortened(s string) string {
	const enough = 80
	return plain.Cut(s, enough)
}

func validateRunMaps(r *runspec.Spec, c *swarm.ContainerSpec) error {
	for field, m := range map[string]map[string]string{"Annotations": r.Annotations, "StorageOpt": r.StorageOpt} {
		for k := range m {
			if strings.TrimSpace(k) == "" {
				return invalid(field, "invalid Run.%s: a key is empty", field)
			}
		}
	}
	for target := range r.Tmpfs {
		if !path.IsAbs(target) || path.Clean(target) == "/" {
			return invalid("Tmpfs", "invalid Run.Tmpfs: mount path %q must be absolute, and not /", target)
		}
		for _, m := range c.Mounts {
			if path.Clean(m.Target) == path.Clean(target) {
				return invalid("Tmpfs", "duplicate mount point: %s (Run.Tmpfs and ContainerSpec.Mounts)", target)
			}
		}
	}
	return nil
}

// isDomainname allows more than the kernel's 64 bytes, because the engine also writes the
// whole name to /etc/hosts.
func isDomainname(name string) bool {
	const maxDomainname = 253
	return len(name) <= maxDomainname && !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool { return !isHostname(label) })
}
