//go:build docker

package observer

import "fmt"

// event is something that a user does to a stack.
type event struct {
	name string
	// weight is how often random sequences draw the event, relative to the others.
	weight int
	// isPossible is nil for an event that can always happen.
	isPossible func(*planner) bool
	plan       func(*planner, role) step
}

var events = []event{
	{name: "release", weight: 4, plan: deploys(newVersion)},
	{name: "release-port", weight: 2, plan: deploys(newVersion, newPort)},
	{name: "allow", weight: 1, plan: deploys(toggleAllow)},
	{name: "rename", weight: 2, plan: withFlags(deploys(newVersion, newName), "--prune")},
	{name: "scale-file", weight: 2, plan: deploys(newReplicas)},
	{name: "scale-command", weight: 2, plan: scaleByCommand},
	{name: "rollback", weight: 5, plan: rollBack, isPossible: hasPreviousRelease},

	{name: "crash", weight: 1, plan: deploys(broken(crash))},
	{name: "crash-port", weight: 1, plan: deploys(broken(crash), newPort)},
	{name: "crash-allow", weight: 1, plan: deploys(broken(crash), toggleAllow)},
	{name: "loopback", weight: 1, plan: deploys(broken(loopback))},
	// Without a timeout, shoal waits for minutes, as it must for a server that is only slow.
	{name: "no-listener", weight: 1, plan: withFlags(deploys(broken(noListener)), "--timeout", "20s")},
	{name: "wrong-port", weight: 1, plan: withFlags(deploys(wrongRoutePort), "--timeout", "40s")},
	{name: "not-found", weight: 1, plan: deploys(broken(notFound))},
	{name: "redirect-loop", weight: 1, plan: deploys(broken(loops))},
	{name: "bad-login", weight: 1, plan: deploys(broken(badLogin))},

	{name: "release-db", weight: 1, plan: withDatabase(deploys(newVersion))},
	{name: "not-found-db", weight: 1, plan: withDatabase(deploys(broken(notFound)))},
	{name: "bad-login-db", weight: 1, plan: withDatabase(deploys(broken(badLogin)))},
}

// edit changes a service in the user's files.
type edit func(*planner, *service)

// deploys returns the plan of an event that edits one service of the current release, and deploys the files.
func deploys(edits ...edit) func(*planner, role) step {
	return func(p *planner, r role) step {
		next := p.current()
		for _, change := range edits {
			change(p, next.service(r))
		}
		if next.works() {
			p.history = append(p.history, next)
			clear(p.scaled)
		}
		hasWrongRoute := next.service(r).RoutePort != next.service(r).Port
		return step{command: deployCommand(), files: &next, isBad: !next.works(), servesBadly: hasWrongRoute}
	}
}

func deployCommand() []string {
	// The images are in no registry.
	return []string{"deploy", "--resolve-image", "never", stackPlaceholder}
}

func withFlags(plan func(*planner, role) step, flags ...string) func(*planner, role) step {
	return func(p *planner, r role) step {
		s := plan(p, r)
		s.command = append(s.command, flags...)
		return s
	}
}

// withDatabase has the same deploy restart the database.
func withDatabase(plan func(*planner, role) step) func(*planner, role) step {
	return func(p *planner, r role) step {
		s := plan(p, r)
		s.files.Database = p.number
		if !s.isBad {
			p.history[len(p.history)-1] = *s.files
		}
		return s
	}
}

func newVersion(p *planner, s *service) { s.Version = p.number }

func newName(p *planner, s *service) { s.Name = fmt.Sprint(s.role, p.number) }

func newPort(p *planner, s *service) {
	s.Port = 8000 + p.number
	s.RoutePort = s.Port
}

func wrongRoutePort(_ *planner, s *service) { s.RoutePort = 9999 }

func toggleAllow(_ *planner, s *service) { s.Restricted = !s.Restricted }

// newReplicas returns to one replica or leaves it, because updates are hardest with one.
func newReplicas(p *planner, s *service) {
	if s.Replicas > 1 {
		s.Replicas = 1
		return
	}
	s.Replicas = 2 + p.random.IntN(2)
}

func broken(f fault) edit {
	return func(p *planner, s *service) {
		newVersion(p, s)
		s.Fault = f
	}
}

// scaleByCommand leaves the files as they are, even those of a release that failed or was rolled back.
func scaleByCommand(p *planner, r role) step {
	current := p.current()
	scaled := *current.service(r)
	if replicas, wasScaled := p.scaled[r]; wasScaled {
		scaled.Replicas = replicas
	}
	newReplicas(p, &scaled)
	p.scaled[r] = scaled.Replicas
	argument := fmt.Sprintf("%s_%s=%d", stackPlaceholder, scaled.Name, scaled.Replicas)
	return step{command: []string{"service", "scale", argument}}
}

func hasPreviousRelease(p *planner) bool { return len(p.history) > 1 }

func rollBack(p *planner, _ role) step {
	p.history = p.history[:len(p.history)-1]
	clear(p.scaled)
	return step{command: []string{"rollback", stackPlaceholder}}
}
