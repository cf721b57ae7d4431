// Package traefiklabel parses the syntax of Traefik's labels: their sections, and the rules of routers.
package traefiklabel

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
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

// IsTrue reports whether the value of a label turns something on.
func IsTrue(text string) bool {
	on, err := strconv.ParseBool(text)
	return on && err == nil
}

// Enabled reports whether Traefik reads the labels, and returns a warning for each router that is not for HTTP.
func Enabled(labels map[string]string) (enabled bool, warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		lower := strings.ToLower(key)
		isRule := strings.HasPrefix(lower, "traefik.") && strings.HasSuffix(lower, ".rule")
		switch {
		case lower == "traefik.enable" && !IsTrue(labels[key]):
			return false, nil
		case isRule && !strings.HasPrefix(lower, "traefik.http."):
			warnings = append(warnings, fmt.Sprintf("label %.80q gets no route: only traefik.http.routers are read", key))
		}
	}
	return true, warnings
}

// OptsIn reports whether the labels have traefik.enable=true.
func OptsIn(labels map[string]string) bool {
	for key, value := range labels {
		if strings.EqualFold(key, "traefik.enable") {
			return IsTrue(value)
		}
	}
	return false
}
