// Package traefiklabel parses the syntax of Traefik's labels: their sections, and the rules of routers.
package traefiklabel

import (
	"maps"
	"slices"
	"strings"
)

// Section returns the labels below traefik.http.SECTION by the names of their objects. Names and keys are in lower case.
func Section(labels map[string]string, section string) map[string]map[string]string {
	found := map[string]map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		rest, ok := strings.CutPrefix(strings.ToLower(key), "traefik.http."+section+".")
		if !ok {
			continue
		}
		name, option, _ := strings.Cut(rest, ".")
		if found[name] == nil {
			found[name] = map[string]string{}
		}
		found[name][option] = strings.TrimSpace(labels[key])
	}
	return found
}

// Present reports whether any label is for Traefik.
func Present(labels map[string]string) bool {
	for key := range labels {
		if strings.HasPrefix(strings.ToLower(key), "traefik.") {
			return true
		}
	}
	return false
}
