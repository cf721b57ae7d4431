package assignment

import (
	"slices"
	"time"

	"shoal/api/ingress"
)

// PortCheck is a port that a task must accept connections on.
type PortCheck struct {
	Port uint16
	// FormerPort is where proxies reach the outdated tasks of an update; 0: none.
	FormerPort uint16
	// Timeout is 0 unless the user has set one.
	Timeout time.Duration
	// Published means that it is a published port instead. Only the task's sockets are read, because it may speak any protocol.
	Published bool
}

// PortChecks returns a check for each port of the routes, unless one of that port's routes turns it off.
func (s Service) PortChecks() []PortCheck {
	var checks []PortCheck
	for _, r := range s.Routes {
		if !hasPortCheck(s.Routes, r.Port) {
			continue
		}
		i := slices.IndexFunc(checks, func(c PortCheck) bool { return c.Port == r.Port })
		if i < 0 {
			i = len(checks)
			checks = append(checks, PortCheck{Port: r.Port})
		}
		checks[i].Timeout = max(checks[i].Timeout, time.Duration(r.PortCheck))
		checks[i].FormerPort = max(checks[i].FormerPort, s.FormerPort(r))
	}
	return checks
}

func hasPortCheck(routes []ingress.Route, port uint16) bool {
	turnsOff := func(r ingress.Route) bool { return r.Port == port && r.PortCheck == ingress.PortCheckOff }
	return port != 0 && !slices.ContainsFunc(routes, turnsOff)
}

// FormerPort returns where proxies reach the outdated tasks of an update for a route, or 0.
func (s Service) FormerPort(r ingress.Route) uint16 {
	if len(s.FormerPorts) == 0 { // Match allocates
		return 0
	}
	return s.FormerPorts[r.Match()]
}
