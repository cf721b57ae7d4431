package extension

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/cli/load/option"
)

func routes(p *[]ingress.Route, scope Scope) Key {
	t := oneOrList(p, func(r *ingress.Route) Type { return route(r, scope) }).then(func(v Value) {
		if v.null {
			v.Fail("has no value: write HOST:PORT, or remove the key")
		}
	})
	// Neither leaves the list nil, which an update would take for no change.
	t.Set = option.Setter(p, func(text string) ([]ingress.Route, error) {
		r, err := ingress.Parse(text)
		return append(slices.DeleteFunc(slices.Clone(*p), func(o ingress.Route) bool { return o.Match() == r.Match() }), r), err
	})
	t.Remove = option.Setter(p, func(text string) ([]ingress.Route, error) {
		whole, err := ingress.Parse(text)
		named := func(o ingress.Route) bool {
			return err == nil && o.Match() == whole.Match() || strings.TrimSuffix(o.Host+o.Path, "/") == strings.TrimSuffix(text, "/")
		}
		if !slices.ContainsFunc(*p, named) {
			return nil, fmt.Errorf("cannot remove the route %q, %w", text, ErrAbsent)
		}
		return slices.DeleteFunc(slices.Clone(*p), named), nil
	})
	return Key{
		Name: "x-route", Help: "HTTP routes to the service", Type: t, Section: "Ingress", Title: "Routes:",
		Flag: Flag{Name: "route", Usage: `HTTP routes, such as "shop.example.com:8080"`, Wants: "HOST[/PATH]:PORT[,KEY=VALUE...]"},
	}
}

// RouteOptions declares x-route-options, at the top level.
func RouteOptions(p *[]ingress.SharedOptions, scope Scope) []Key {
	name := func(s *ingress.SharedOptions) *string { return &s.Name }
	t := named(p, "{office: {allow: 192.0.2.0/24}}", name, func(s *ingress.SharedOptions) Type { return sharedOptions(s, scope) })
	t = t.then(func(Value) { // as managers store them
		slices.SortFunc(*p, func(a, b ingress.SharedOptions) int { return strings.Compare(a.Name, b.Name) })
	})
	return []Key{key("x-route-options", "Options that the routes of the stack include with use: NAME", t)}
}

// route is the text of the flag, or a mapping with the same options.
func route(r *ingress.Route, scope Scope) Type {
	t := Type{Kind: "text or mapping", Keys: routeKeys(r.Options())}
	t.read = func(v Value) {
		if _, isMapping := v.raw.(map[string]any); !isMapping {
			*r = parsed(v, ingress.Parse)
		} else if readRouteOptions(r, r.Options(), v.Mapping(t.Keys)) {
			*r = checked(v, r.Canonical)
		}
		scope.resolveRoute(r, v)
	}
	t.write = func() any { return scope.exportRoute(*r) }
	return t
}

func sharedOptions(s *ingress.SharedOptions, scope Scope) Type {
	t := Type{Kind: "text or mapping", Keys: routeKeys(s.Options.ShareableOptions())}
	t.read = func(v Value) {
		if _, isMapping := v.raw.(map[string]any); !isMapping {
			*s = parsed(v.required(), func(text string) (ingress.SharedOptions, error) { return ingress.ParseShared(s.Name, text) })
		} else if readRouteOptions(&s.Options, s.Options.ShareableOptions(), v.Mapping(t.Keys)) {
			*s = checked(v, s.Canonical)
		}
		scope.resolveRoute(&s.Options, v)
	}
	t.write = func() any {
		if text := scope.exportRoute(s.Options); text != "" {
			return text
		}
		return []Entry{}
	}
	return t
}

func checked[T any](v Value, canonical func() (T, error)) T {
	value, err := canonical()
	if err != nil {
		v.Fail("%v", err)
	}
	return value
}

// resolveRoute replaces the keys of a file with the names in the cluster.
func (s Scope) resolveRoute(r *ingress.Route, v Value) {
	r.MapSecrets(func(name string) string { return s.Secret(New(v.report, v.keys, name)) })
	r.MapConfigs(func(name string) string { return s.Config(New(v.report, v.keys, name)) })
	if name := r.ForwardAuth.Service; name != "" {
		r.ForwardAuth.Service = s.Service(New(v.report, v.keys, name))
	}
}

func (s Scope) exportRoute(r ingress.Route) string {
	if s.SecretKey != nil {
		r.MapSecrets(s.SecretKey)
		r.MapConfigs(s.ConfigKey)
		r.ForwardAuth.Service = strings.TrimPrefix(r.ForwardAuth.Service, s.Stack+"_")
	}
	return r.String()
}

func routeKeys(options []ingress.Option) []Key {
	keys := optionKeys(options)
	for i, k := range keys {
		hasNames := strings.HasSuffix(k.Name, "header") && !strings.HasPrefix(k.Name, "cors_") && !strings.HasPrefix(k.Name, "forward_auth_")
		if hasNames || slices.Contains([]string{"tls", "forward_auth", "error_pages", "canary_cookie"}, k.Name) {
			keys[i].Kind += " or mapping"
		}
		switch k.Name {
		case "tls":
			keys[i].schemaKeys = func() []Key { return ownCertificate(&ingress.Route{}).Keys }
		case "forward_auth":
			keys[i].schemaKeys = func() []Key { return forwardAuth(&ingress.Route{}).Keys }
		}
	}
	return keys
}

// readRouteOptions sets options, which are bound to r, and reports whether all values are valid.
func readRouteOptions(r *ingress.Route, options []ingress.Option, m Value) bool {
	refuseEmptyEntries(m)
	valid := true
	for _, o := range options {
		v := m.Get(o.Name)
		_, isMapping := v.raw.(map[string]any)
		switch {
		case isMapping && o.Name == "tls":
			ownCertificate(r).read(v)
		case isMapping && o.Name == "forward_auth":
			forwardAuth(r).read(v)
			valid = valid && r.ForwardAuth.Service != ""
		case isMapping && strings.HasPrefix(o.Name, "canary_"):
			if len(v.names("")) != 1 {
				v.Fail("must have one name and its value")
			}
			o.Repeatable = true // which reads a mapping
			valid = readOption(o, v) && valid
		default:
			valid = readOption(o, v) && valid
		}
	}
	return valid
}

func ownCertificate(r *ingress.Route) Type {
	return mapping(key("secret", "", text(&r.TLSSecret).required()))
}

func forwardAuth(r *ingress.Route) Type {
	headers := Type{Kind: "text or list", read: func(v Value) {
		for _, name := range v.oneOrMore() {
			r.AuthHeaders = append(r.AuthHeaders, name.Text())
		}
	}}
	return mapping(
		key("service", "", text(&r.ForwardAuth.Service).required()), key("port", "", port(&r.ForwardAuth.Port)),
		key("path", "", text(&r.ForwardAuth.Path)), key("headers", "", headers), key("signin", "", text(&r.AuthSignIn)),
	)
}
