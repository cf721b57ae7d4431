package ingress

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Status is the response of GET /shoal/v1/routes.
type Status struct {
	Routes []RouteStatus
	Nodes  []NodeStatus // the ingress nodes, while there are routes
	// Skipped says why labels and optional routes are not in effect.
	Skipped []string `json:",omitempty"`
}

// RouteStatus is a route with its backends and its certificate.
type RouteStatus struct {
	Route
	URL                string
	ServiceID, Service string
	Ready              int // tasks that receive requests
	// Certificate is "acme", "internal", "secret", "pending" or "none".
	Certificate string
	NotAfter    time.Time `json:",omitzero"`
	Rate        float64   // requests per second, on all routes of the service
	Problems    []string  `json:",omitempty"`
	Maintenance bool      `json:",omitempty"` // of its host
	// Blocked is the one of Problems for which no request reaches a task, whatever the tasks do.
	Blocked string `json:",omitempty"`
}

// Target returns where the route leads.
func (r RouteStatus) Target() string {
	if r.Respond != 0 {
		return fmt.Sprint("status ", r.Respond)
	}
	return cmp.Or(r.Redirect, fmt.Sprintf("%s:%d", r.Service, r.Port))
}

// NodeStatus is the proxy of a node.
type NodeStatus struct {
	ID, Name          string
	Serving, Floating bool
	Problems          []string `json:",omitempty"`
	// Outdated means that the proxy has earlier settings, shared options or maintenance.
	Outdated bool `json:",omitempty"`
}

// StoredSettings is the body of GET and POST /shoal/v1/route-settings.
type StoredSettings struct {
	Version  uint64 // an update needs the current one
	Settings Settings
	// Level is for a leader of 1.2.0, which clears no newer setting in an update without it. Send it back unchanged.
	Level int `json:",omitempty"`
	// RootCert is the root of the internal authority in PEM, once it has issued a certificate. It cannot be set.
	RootCert string `json:",omitempty"`
}

// SettingsPlan is what other settings would change.
type SettingsPlan struct {
	// Added and Removed have routes by the names of their services.
	Added, Removed map[string][]Route
	Warnings       []string `json:",omitempty"`
}

// NodeProblems returns the problems of the proxies, each with its node.
func (s Status) NodeProblems() (problems []string) {
	if len(s.Routes) > 0 && len(s.Nodes) == 0 {
		return []string{`no node meets the constraints in "shoal route settings": label a node, or change them`}
	}
	for _, n := range s.Nodes {
		for _, problem := range n.Problems {
			problems = append(problems, "node "+n.Name+": "+problem)
		}
	}
	return problems
}

// Problems returns the distinct problems of the routes and the proxies.
func (s Status) Problems() []string {
	problems := append(s.NodeProblems(), s.Skipped...)
	for _, r := range s.Routes {
		problems = append(problems, r.Problems...)
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}
