package extension

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/cli/option"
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

// route is the text of the flag, or a mapping with the same options.
func route(r *ingress.Route, scope Scope) Type {
	t := Type{Kind: "text or mapping", Keys: routeKeys(r)}
	t.read = func(v Value) {
		if _, isMapping := v.raw.(map[string]any); isMapping {
			readRoute(r, v.Mapping(t.Keys))
		} else {
			*r = parsed(v, ingress.Parse)
		}
		r.MapSecrets(func(name string) string { return scope.Secret(New(v.report, v.keys, name)) })
	}
	t.write = func() any {
		exported := *r
		if scope.SecretKey != nil {
			exported.MapSecrets(scope.SecretKey)
		}
		return exported.String()
	}
	return t
}

func routeKeys(r *ingress.Route) []Key {
	keys := optionKeys(r.Options())
	for i, k := range keys {
		if strings.HasSuffix(k.Name, "header") || k.Name == "tls" {
			keys[i].Kind += " or mapping"
		}
	}
	return keys
}

func readRoute(r *ingress.Route, m Value) {
	refuseEmptyEntries(m)
	valid := true
	for _, o := range r.Options() {
		v := m.Get(o.Name)
		if _, isMapping := v.raw.(map[string]any); isMapping && o.Name == "tls" {
			mapping(key("secret", "", text(&r.TLSSecret).required())).read(v)
			continue
		}
		valid = readOption(o, v) && valid
	}
	canonical, err := r.Canonical()
	if err != nil && valid {
		m.Fail("%v", err)
	}
	*r = canonical
}
