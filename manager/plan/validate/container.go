package validate

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/go-units"
	"golang.org/x/sys/unix"

	"shoal/internal/apierr"
	"shoal/manager/plan/query"
)

func validateContainer(spec *swarm.ServiceSpec) error {
	c := spec.TaskTemplate.ContainerSpec
	return cmp.Or(
		apierr.At("Image", validateImage(c.Image)),
		Labels("ContainerSpec.Labels", c.Labels),
		validateProcess(c),
		apierr.At("Healthcheck", validateHealth(c.Healthcheck)),
		validateNames(c),
		validateKernel(c),
		apierr.At("Privileges", validatePrivileges(c.Privileges)),
		apierr.At("Mounts", validateMounts(c.Mounts)),
		validateTemplates(spec),
	)
}

func validateImage(image string) error {
	if image == "" {
		return apierr.RPCInvalid("ContainerSpec: image reference must be provided")
	}
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return apierr.RPCInvalid("ContainerSpec: %q is not a valid repository/tag", image)
	}
	return nil
}

// validateProcess checks what the engine would refuse on every node.
func validateProcess(c *swarm.ContainerSpec) error {
	for i, kv := range c.Env {
		if kv == "" || kv[0] == '=' || strings.ContainsRune(kv, 0) {
			return invalid("Env", "ContainerSpec: invalid environment variable: %q (Env[%d])", kv, i)
		}
	}
	for _, words := range [][]string{c.Command, c.Args} {
		if slices.ContainsFunc(words, func(w string) bool { return strings.ContainsRune(w, 0) }) {
			return invalid("Args", "ContainerSpec: Command and Args cannot contain a NUL byte")
		}
	}
	switch {
	case c.Dir != "" && !path.IsAbs(c.Dir):
		return invalid("Dir", "ContainerSpec: the working directory '%s' is invalid, it needs to be an absolute path", c.Dir)
	case c.StopSignal != "" && !isSignal(c.StopSignal):
		return invalid("StopSignal", "ContainerSpec: invalid signal: %s (StopSignal)", c.StopSignal)
	case query.Deref(c.StopGracePeriod) < 0:
		return invalid("StopGracePeriod", "ContainerSpec: StopGracePeriod cannot be negative")
	case c.Isolation != container.IsolationDefault:
		return apierr.At("Isolation",
			apierr.Invalid("invalid Isolation: %q, nodes run Linux and allow only %q", c.Isolation, container.IsolationDefault))
	case slices.Contains(c.Groups, ""):
		return invalid("Groups", "ContainerSpec: a group in Groups is empty")
	}
	return nil
}

// isSignal: a number, or a name with or without SIG.
func isSignal(s string) bool {
	if n, err := strconv.Atoi(s); err == nil {
		return n >= 1 && n <= 64
	}
	name := strings.TrimPrefix(strings.ToUpper(s), "SIG")
	if rest, ok := strings.CutPrefix(name, "RTM"); ok {
		base, offset, found := strings.Cut(strings.ReplaceAll(rest, "-", "+"), "+")
		n, err := strconv.Atoi(offset)
		return (base == "IN" || base == "AX") && (!found || err == nil && n >= 0 && n <= 30)
	}
	return unix.SignalNum("SIG"+name) != 0
}

func validateHealth(h *container.HealthConfig) error {
	if h == nil {
		return nil
	}
	if len(h.Test) > 0 {
		switch h.Test[0] {
		case "NONE", "CMD", "CMD-SHELL":
		default:
			return apierr.RPCInvalid("ContainerSpec: unknown type %q in Test of HealthConfig, allowed values are NONE, CMD and CMD-SHELL", h.Test[0])
		}
	}
	const least = "1ms"
	switch {
	case !validDuration(h.Interval):
		return apierr.RPCInvalid("ContainerSpec: Interval in HealthConfig cannot be less than %s", least)
	case !validDuration(h.Timeout):
		return apierr.RPCInvalid("ContainerSpec: Timeout in HealthConfig cannot be less than %s", least)
	case !validDuration(h.StartPeriod):
		return apierr.RPCInvalid("ContainerSpec: StartPeriod in HealthConfig cannot be less than %s", least)
	case !validDuration(h.StartInterval):
		return apierr.RPCInvalid("ContainerSpec: StartInterval in HealthConfig cannot be less than %s", least)
	case h.Retries < 0:
		return apierr.RPCInvalid("ContainerSpec: Retries in HealthConfig cannot be negative")
	}
	return nil
}

// validateNames checks what the container knows other hosts by.
func validateNames(c *swarm.ContainerSpec) error {
	for i, line := range c.Hosts {
		words := strings.Fields(line)
		if len(words) < 2 {
			continue // see ServiceWarnings
		}
		if _, err := netip.ParseAddr(words[0]); err != nil && words[0] != "host-gateway" {
			return invalid("Hosts", "ContainerSpec: invalid Hosts[%d] %q, %q is not an IP address", i, line, words[0])
		}
	}
	if c.DNSConfig == nil {
		return nil
	}
	for i, server := range c.DNSConfig.Nameservers {
		if _, err := netip.ParseAddr(server); err != nil {
			return invalid("DNSConfig", "ContainerSpec: invalid DNSConfig.Nameservers[%d]: %s is not an ip address", i, server)
		}
	}
	return nil
}

func validateKernel(c *swarm.ContainerSpec) error {
	for k := range c.Sysctls {
		if strings.TrimSpace(k) == "" || strings.ContainsAny(k, " =") {
			return invalid("Sysctls", "ContainerSpec: invalid Sysctls key %q", k)
		}
	}
	for field, caps := range map[string][]string{"CapabilityAdd": c.CapabilityAdd, "CapabilityDrop": c.CapabilityDrop} {
		for _, name := range caps {
			if !isCapability(name) {
				return invalid(field, "ContainerSpec: invalid %s: unknown capability: %q", field, name)
			}
		}
	}
	seen := map[string]bool{}
	for i, u := range c.Ulimits {
		if u == nil {
			return invalid("Ulimits", "ContainerSpec: Ulimits[%d] is null", i)
		}
		text := u.Name + "=" + strconv.FormatInt(u.Soft, 10) + ":" + strconv.FormatInt(u.Hard, 10)
		if _, err := units.ParseUlimit(text); err != nil {
			return invalid("Ulimits", "ContainerSpec: invalid Ulimits[%d]: %v", i, err)
		}
		if seen[u.Name] {
			return invalid("Ulimits", "ContainerSpec: invalid Ulimits[%d]: %s is given twice", i, u.Name)
		}
		seen[u.Name] = true
	}
	if c.OomScoreAdj < -1000 || c.OomScoreAdj > 1000 {
		return invalid("OomScoreAdj", "ContainerSpec: invalid OomScoreAdj %d, allowed values are -1000 to 1000", c.OomScoreAdj)
	}
	return nil
}

const capabilities = " AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE" +
	" DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN" +
	" NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT" +
	" SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM ALL "

func isCapability(name string) bool {
	short := strings.TrimPrefix(strings.ToUpper(name), "CAP_")
	return short != "" && !strings.Contains(short, " ") && strings.Contains(capabilities, " "+short+" ")
}

func validatePrivileges(p *swarm.Privileges) error {
	if p == nil {
		return nil
	}
	if s := p.Seccomp; s != nil {
		switch s.Mode {
		case "", swarm.SeccompModeDefault, swarm.SeccompModeUnconfined:
			if len(s.Profile) > 0 {
				return apierr.RPCInvalid("ContainerSpec: Privileges.Seccomp.Profile needs mode custom, not %q", s.Mode)
			}
		case swarm.SeccompModeCustom:
			if !json.Valid(s.Profile) {
				return apierr.RPCInvalid("ContainerSpec: Privileges.Seccomp.Profile must be valid JSON in mode custom")
			}
		default:
			return apierr.RPCInvalid("ContainerSpec: invalid Privileges.Seccomp.Mode %q, allowed values are default, unconfined and custom", s.Mode)
		}
	}
	if a := p.AppArmor; a != nil {
		switch a.Mode {
		case "", swarm.AppArmorModeDefault, swarm.AppArmorModeDisabled:
		default:
			return apierr.RPCInvalid("ContainerSpec: invalid Privileges.AppArmor.Mode %q, allowed values are default and disabled", a.Mode)
		}
	}
	return nil
}
