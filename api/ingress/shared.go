package ingress

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"shoal/internal/text/keyvalue"
)

// MaxShared limits the SharedOptions of the cluster, and those of a stack.
const MaxShared = 100

// SharedOptions are options that routes include by name. Names ignore case, as Traefik's labels do.
type SharedOptions struct {
	Name string
	// Options has only the fields of Route.ShareableOptions.
	Options Route
}

// ParseShared reads KEY=VALUE options, separated by commas. The result is canonical.
func ParseShared(name, text string) (SharedOptions, error) {
	s := SharedOptions{Name: name}
	fields, err := splitOptions(text)
	if err != nil {
		return s, err
	}
	if err := keyvalue.Apply(s.Options.ShareableOptions(), fields); err != nil {
		return s, err
	}
	return s.Canonical()
}

// Canonical checks the options, and returns them in the form that is stored and compared.
func (s SharedOptions) Canonical() (SharedOptions, error) {
	s.Name = strings.ToLower(s.Name)
	if !isName(s.Name) {
		return s, fmt.Errorf("invalid name %.60q: use letters, digits, '-', '_' and '.'", s.Name)
	}
	r := s.Options
	if r.Preview || r.String() != formatOptions(r.ShareableOptions()) {
		return s, errors.New("shared options cannot say which requests match or where they go: move that to the routes")
	}
	r.Host = "shared"
	r.Port = 1
	r, err := r.Canonical()
	r.Host = ""
	r.Port = 0
	s.Options = r
	return s, err
}

// FindShared returns the options with a name.
func FindShared(list []SharedOptions, name string) (Route, bool) {
	i := slices.IndexFunc(list, func(s SharedOptions) bool { return strings.EqualFold(s.Name, name) })
	if i < 0 {
		return Route{}, false
	}
	return list[i].Options, true
}

func (r Route) checkUse() error {
	for _, name := range r.Use {
		if !isName(name) {
			return fmt.Errorf("invalid use %.60q: give each name of shared options as a value of its own", name)
		}
	}
	return nil
}

// With returns the route with further options. Its own values take precedence, but none lifts a restriction:
// a client must be in both lists of subnets, and two different authentications of one kind are an error.
// The result may not be canonical.
func (r Route) With(other Route) (Route, error) {
	if err := r.checkConflicts(other); err != nil {
		return r, err
	}
	if len(r.Allow) > 0 && len(other.Allow) > 0 {
		r.Allow = intersect(r.Allow, other.Allow)
		other.Allow = nil
		if len(r.Allow) == 0 {
			return r, errors.New("no client is in both lists of allow: remove one")
		}
	}
	if r.TLS != TLSAuto || r.DNSChallenge || r.TLSSecret != "" {
		other.TLS = TLSAuto
		other.DNSChallenge = false
		other.TLSSecret = ""
		other.KeySecret = ""
	}
	if r.RateLimit != (Rate{}) {
		other.Burst = 0
		other.RateGroup = ""
	}
	own := r.ShareableOptions()
	for i, o := range other.ShareableOptions() {
		had := own[i].Values()
		for _, value := range o.Values() {
			if overrides(o, had, value) {
				continue
			}
			if err := own[i].Set(value); err != nil {
				return r, fmt.Errorf("invalid %s: %w", o.Name, err)
			}
		}
	}
	return r, nil
}

// overrides reports whether the values that an option has leave no room for another.
func overrides(o Option, had []string, value string) bool {
	if !o.Repeatable {
		return len(had) > 0
	}
	name, _, _ := strings.Cut(value, ":")
	replacesHeader := o.Name == "set_header" || o.Name == "response_header"
	return slices.ContainsFunc(had, func(own string) bool {
		ownName, _, _ := strings.Cut(own, ":")
		return own == value || replacesHeader && strings.EqualFold(ownName, name)
	})
}

func (r Route) checkConflicts(other Route) error {
	for _, kind := range []struct{ name, own, other string }{
		{"basic_auth", r.BasicAuth + string(r.UserFile()), other.BasicAuth + string(other.UserFile())},
		{"forward_auth", r.ForwardAuth.String(), other.ForwardAuth.String()},
		{"client_ca", r.ClientCA, other.ClientCA},
	} {
		if kind.own != "" && kind.other != "" && kind.own != kind.other {
			return fmt.Errorf("%s is given twice, with different values: remove one", kind.name)
		}
	}
	return nil
}

func intersect(a, b []netip.Prefix) (both []netip.Prefix) {
	for _, x := range a {
		for _, y := range b {
			switch {
			case !x.Overlaps(y):
			case x.Bits() >= y.Bits():
				both = append(both, x)
			default:
				both = append(both, y)
			}
		}
	}
	return both
}
