package service

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"

	"github.com/docker/cli/opts"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/cli/command"
	"shoal/internal/text/lazyregexp"
)

// placementPrefs are spread=DESCRIPTOR preferences.
type placementPrefs []swarm.PlacementPreference

func (p *placementPrefs) Set(s string) error {
	strategy, arg, ok := strings.Cut(s, "=")
	if !ok || strategy == "" {
		return errors.New(`placement preference must be of the format "<strategy>=<arg>"`)
	}
	if strategy != "spread" {
		return fmt.Errorf("unsupported placement preference %s (only spread is supported)", strategy)
	}
	*p = append(*p, swarm.PlacementPreference{Spread: &swarm.SpreadOver{SpreadDescriptor: arg}})
	return nil
}

// credentialSpec is a config://, file:// or registry:// reference.
type credentialSpec struct {
	source string
	spec   swarm.CredentialSpec
}

// Set implements value; "" removes the spec on update.
func (c *credentialSpec) Set(s string) error {
	scheme, rest, ok := strings.Cut(s, "://")
	spec := swarm.CredentialSpec{}
	switch {
	case s == "":
	case ok && rest != "" && scheme == "config":
		spec.Config = rest
	case ok && rest != "" && scheme == "file":
		spec.File = rest
	case ok && rest != "" && scheme == "registry":
		spec.Registry = rest
	default:
		return errors.New(`invalid credential spec: value must be prefixed with "config://", "file://", or "registry://"`)
	}
	c.source, c.spec = s, spec
	return nil
}

func (c *credentialSpec) String() string { return c.source }

// positive refuses negative numbers of Docker's option types.
type positive struct {
	inner interface {
		command.Value
		Value() int64
	}
}

func (p positive) Set(s string) error {
	if err := p.inner.Set(s); err != nil {
		return err
	}
	if p.inner.Value() < 0 {
		return errors.New("must not be negative")
	}
	return nil
}

// cpus is a number of CPUs. Only plain decimals: big.Rat, which parses Docker's,
// would compute any exponent.
type cpus struct{ p *opts.NanoCPUs }

var decimalNumber = lazyregexp.New(`^[0-9]{0,6}(\.[0-9]+)?$`)

func (c cpus) Set(s string) error {
	if !decimalNumber.MatchString(s) || s == "" {
		return errors.New("must be a decimal number from 0 to 999999")
	}
	return c.p.Set(s)
}

// mountValue refuses what Docker's own parser leaves to the server.
type mountValue struct{ *opts.MountOpt }

// Set implements value.
func (m *mountValue) Set(s string) error {
	if err := m.MountOpt.Set(s); err != nil {
		return err
	}
	all := m.Value()
	last := all[len(all)-1]
	switch last.Type {
	case mount.TypeBind, mount.TypeVolume, mount.TypeTmpfs, mount.TypeNamedPipe, mount.TypeCluster:
	case mount.TypeImage:
		return errors.New(`mount type "image" is not supported by services`)
	default:
		return fmt.Errorf("unknown mount type %q", last.Type)
	}
	if !strings.HasPrefix(last.Target, "/") && last.Type != mount.TypeNamedPipe {
		return fmt.Errorf("target %q must be an absolute path", last.Target)
	}
	if last.Type == mount.TypeBind && !strings.HasPrefix(last.Source, "/") {
		return fmt.Errorf("source %q of a bind mount must be an absolute path", last.Source)
	}
	if last.Type == mount.TypeTmpfs && last.Source != "" {
		return errors.New("a tmpfs mount has no source")
	}
	for _, other := range all[:len(all)-1] {
		if other.Target == last.Target {
			return fmt.Errorf("duplicate mount target %s", last.Target)
		}
	}
	return nil
}

// networkValue refuses options that only `docker run` has.
type networkValue struct{ *opts.NetworkOpt }

// Set implements value.
func (n *networkValue) Set(s string) error {
	if err := n.NetworkOpt.Set(s); err != nil {
		return err
	}
	all := n.Value()
	last := all[len(all)-1]
	if strings.TrimSpace(last.Target) == "" {
		return errors.New("network name/id is not specified")
	}
	if last.MacAddress != "" || len(last.LinkLocalIPs) > 0 || last.GwPriority != 0 {
		return errors.New("mac-address, link-local-ip and gw-priority are not for services")
	}
	if a, _ := netip.ParseAddr(last.IPv4Address); last.IPv4Address != "" && !a.Is4() {
		return errors.New("ip must be an IPv4 address")
	}
	if a, _ := netip.ParseAddr(last.IPv6Address); last.IPv6Address != "" && !a.Is6() {
		return errors.New("ip6 must be an IPv6 address")
	}
	return nil
}

// validateGeneric takes KIND=NUMBER or KIND=NAME.
func validateGeneric(s string) (string, error) {
	kind, number, ok := strings.Cut(s, "=")
	if !ok || kind == "" {
		return "", fmt.Errorf("invalid generic-resource format `%s` expected `name=value`", s)
	}
	if strings.ContainsFunc(number, unicode.IsLetter) && !strings.ContainsAny(number, ",=") {
		return s, nil
	}
	if n, err := strconv.ParseInt(number, 10, 64); err != nil || n <= 0 {
		return "", fmt.Errorf("invalid generic-resource request `%s`: the value must be an integer of 1 or more, or one name", s)
	}
	return s, nil
}

var capabilityName = lazyregexp.New(`^[A-Za-z][A-Za-z_]*$`)

func validateCapability(s string) (string, error) {
	if !capabilityName.MatchString(s) {
		return "", errors.New(`must be a capability such as "NET_ADMIN", or "ALL" or "RESET"`)
	}
	return s, nil
}

// stopSignal is a name or a number.
type stopSignal struct{ p *string }

var signalName = lazyregexp.New(`^(?i)(SIG)?[A-Z][A-Z0-9]*([+-][0-9]+)?$`)

func (g stopSignal) Set(s string) error {
	if n, err := strconv.Atoi(s); err == nil {
		if n < 1 || n > 64 {
			return errors.New("must be a signal from 1 to 64")
		}
	} else if !signalName.MatchString(s) {
		return errors.New(`must be a signal such as "SIGTERM" or 15`)
	}
	*g.p = s
	return nil
}
