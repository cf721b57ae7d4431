package chart

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"shoal/api/appspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart/assemble"
	"shoal/internal/text/redact"
)

// sensitive collects the strings to hide.
type sensitive []string

func (s *sensitive) add(value string) {
	switch {
	case value == "":
	case !utf8.ValidString(value): // JSON cannot store it, and templates can only write it encoded
		*s = append(*s, base64.StdEncoding.EncodeToString([]byte(value)))
	default:
		// The other forms are those in a service's environment and in the output of toJson.
		encoded, _ := json.Marshal(value) //nolint:errchkjson // a string
		*s = append(*s, value, assemble.Escape(value), string(encoded[1:len(encoded)-1]))
	}
}

func (s *sensitive) addSecret(name string, data []byte) {
	if !redact.IsIdentifier(name, data) {
		s.add(string(data))
	}
}

// addAll adds every string and number in a value.
func (s *sensitive) addAll(v any) {
	switch v := v.(type) {
	case nil, bool:
	case values:
		for _, item := range v {
			s.addAll(item)
		}
	case []any:
		for _, item := range v {
			s.addAll(item)
		}
	default:
		s.add(fmt.Sprint(v))
	}
}

// addValues adds the values whose key, or a key above it, looks secret.
func (s *sensitive) addValues(v any, secret bool) {
	switch v := v.(type) {
	case values:
		name, _ := v["name"].(string) // as in {name: DB_PASSWORD, value: ...}
		for key, item := range v {
			if namesKey(key, item) {
				continue
			}
			inherited := secret && !redact.LooksHarmless(key)
			s.addValues(item, inherited || redact.LooksSecret(key) || key == "value" && redact.LooksSecret(name))
		}
	case []any:
		for _, item := range v {
			s.addValues(item, secret)
		}
	case string:
		if secret && !isSwitch(v) {
			s.add(v)
		}
		s.addText(v)
	default:
		if secret {
			s.addAll(v)
		}
	}
}

// addText adds the secret part of NAME=VALUE or of a URL.
func (s *sensitive) addText(text string) {
	if name, value, ok := strings.Cut(text, "="); ok && !strings.ContainsAny(name, " \n:/") {
		if redact.LooksSecret(name) && !isSwitch(value) {
			s.add(value)
		}
		text = value
	}
	if u, err := url.Parse(text); err == nil {
		password, _ := u.User.Password()
		s.add(password)
	}
}

// isSwitch reports whether a value turns something on or off, as in ALLOW_EMPTY_PASSWORD=no.
func isSwitch(value string) bool {
	return slices.Contains([]string{"true", "false", "yes", "no", "on", "off", "0", "1"}, strings.ToLower(value))
}

// addRendered adds the secrets, and the variables that templates may have generated.
func (s *sensitive) addRendered(r *assemble.Result) {
	for _, secret := range r.Secrets {
		s.add(secret)
	}
	for _, secret := range r.Spec.Secrets {
		s.addSecret(secret.Name, secret.Data)
	}
	services := slices.Clone(r.Spec.Services)
	for _, hook := range r.Hooks {
		services = append(services, hook.Service)
	}
	for _, service := range services {
		for _, variable := range variables(service) {
			if _, value, _ := strings.Cut(variable, "="); !strings.HasPrefix(value, "/run/secrets/") {
				s.addText(strings.ReplaceAll(variable, assemble.Escape("{{"), "{{"))
			}
		}
	}
}

// variables returns the NAME=VALUE entries of all containers of a service.
func variables(s stackspec.Service) []string {
	run := cmp.Or(s.Run, &runspec.Spec{})
	main := runspec.NewContainer("", *s.TaskTemplate.ContainerSpec, nil, run)
	var all []string
	for _, c := range slices.Concat([]runspec.Container{main}, run.InitContainers, run.Sidecars) {
		all = append(all, c.Spec.Env...)
		for _, v := range c.Env {
			all = append(all, v.Name+"="+v.Value)
		}
	}
	return all
}

func (s *sensitive) sorted() []string { return slices.Compact(slices.Sorted(slices.Values(*s))) }

func (r *renderer) mask() *strings.Replacer {
	return redact.ReplacerExcept(appspec.Hidden, slices.Concat(r.names, r.out.Content.Names()), r.sensitive)
}

// namesKey reports whether a value says which key of a Secret to read, as in tokenSecretKey: token
// or secretKeys: {admin: admin-password}.
func namesKey(key string, v any) bool {
	key = strings.ToLower(key)
	hasSuffix := func(suffix string) bool { return strings.HasSuffix(key, suffix) }
	switch v := v.(type) {
	case string:
		return key != "secretkey" && isKeyName(v) &&
			slices.ContainsFunc([]string{"secretkey", "passwordkey", "tokenkey", "userkey", "usernamekey"}, hasSuffix)
	case values:
		other := func(item any) bool { return !isKeyName(fmt.Sprint(item)) }
		return hasSuffix("secretkeys") && !slices.ContainsFunc(slices.Collect(maps.Values(v)), other)
	}
	return false
}

func isKeyName(text string) bool {
	return text == "" || strings.Trim(text, "abcdefghijklmnopqrstuvwxyz._-") == "" && (redact.LooksSecret(text) || redact.LooksHarmless(text))
}
