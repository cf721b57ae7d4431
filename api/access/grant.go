package access

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// Grant is an exception for a deployer: one of the constants, or KIND:PATTERN for
// objects of other stacks, such as "network:proxy".
type Grant string

// The grants for access to hosts. Most of them allow their holder to become root.
const (
	HostBinds      Grant = "host-binds"
	Privileged     Grant = "privileged"
	Capabilities   Grant = "capabilities"
	Devices        Grant = "devices"
	HostNamespaces Grant = "host-namespaces"
	HostPorts      Grant = "host-ports"
	LogDrivers     Grant = "log-drivers"
	ExternalURLs   Grant = "external-urls"
	Engine         Grant = "engine"
)

// Priority allows a positive scheduling priority.
const Priority Grant = "priority"

// Build allows builds on the nodes of the cluster.
const Build Grant = "build"

// HostGrants returns the grants that are not about objects.
func HostGrants() []Grant {
	return []Grant{HostBinds, Privileged, Capabilities, Devices, HostNamespaces, HostPorts, LogDrivers, ExternalURLs, Engine, Priority, Build}
}

// Kind is a kind of object that stacks can share.
type Kind string

// The kinds.
const (
	Secret  Kind = "secret"
	Config  Kind = "config"
	Volume  Kind = "volume"
	Network Kind = "network"
	Host    Kind = "host"  // of routes
	Image   Kind = "image" // that was built, by its name without the tag
)

// Has reports whether the holder has a host grant. An admin of some stacks has all but Engine.
func (r Rights) Has(g Grant) bool {
	if g == Engine { // it belongs to no stack
		return r.Unrestricted() || r.anyScope(func(s Scope) bool { return slices.Contains(s.Grants, g) })
	}
	return r.Role == Admin || slices.Contains(r.Grants, g)
}

// Shares reports whether a grant lets the holder's services use the named object.
func (r Rights) Shares(k Kind, name string) bool {
	shares := func(g Grant) bool {
		pattern, ok := strings.CutPrefix(string(g), string(k)+":")
		return ok && matches(pattern, name)
	}
	return r.anyScope(func(s Scope) bool { return slices.ContainsFunc(s.Grants, shares) })
}

// MayRoute reports whether the holder may take a host name that no other stack has.
func (r Rights) MayRoute(host string) bool { return len(r.Stacks) == 0 || r.Shares(Host, host) }

// MaxEntries limits the stack patterns and the grants of one credential.
const MaxEntries = 32

var grantPattern = lazyregexp.New(`^[a-zA-Z0-9_.:/*?-]{1,128}$`)

// Validate reports the first invalid field.
func (r Rights) Validate() error {
	switch {
	case !slices.Contains([]Role{Viewer, Deployer, Admin}, r.Role):
		return fmt.Errorf("invalid role %.60q: use viewer, deployer or admin", r.Role)
	case len(r.Also) > 0:
		return errors.New("invalid Also: only a login can have several roles; remove it")
	case len(r.Stacks) > MaxEntries || len(r.Grants) > MaxEntries:
		return fmt.Errorf("too many stack patterns or grants: use at most %d of each", MaxEntries)
	case len(r.Grants) > 0 && (r.Role == Viewer || r.Unrestricted()):
		return fmt.Errorf("grants have no effect on the role %s: remove them, or use the role deployer", r.Role)
	}
	for _, p := range r.Stacks {
		if !grantPattern.MatchString(p) || strings.ContainsAny(p, ":/") {
			return fmt.Errorf("invalid stack pattern %.60q: use letters, digits, '_', '.', '-' and the wildcards '*' and '?', one pattern at a time", p)
		}
	}
	for _, g := range r.Grants {
		kind, p, _ := strings.Cut(string(g), ":")
		isOfObjects := slices.Contains([]Kind{Secret, Config, Volume, Network, Host}, Kind(kind)) && !strings.Contains(p, "/")
		shared := (isOfObjects || Kind(kind) == Image) && grantPattern.MatchString(p)
		if !shared && !slices.Contains(HostGrants(), g) {
			return fmt.Errorf("invalid grant %.60q: use one of %s, or secret:, config:, volume:, network:, host: or image: followed by a name pattern", g, HostGrants())
		}
	}
	return nil
}
