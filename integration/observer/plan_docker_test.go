//go:build docker

package observer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// role identifies a routed service across renames.
type role string

const (
	web role = "web" // nginx, whose version is in its mounted configuration
	app role = "app" // testdata/server.py, whose version is in a variable
)

var roles = []role{web, app}

// fault is what is wrong with a release. The templates in testdata compare these values.
type fault string

const (
	crash      fault = "crash" // for nginx, a typo in its configuration
	loopback   fault = "loopback"
	noListener fault = "no listener"
	notFound   fault = "not found"
	loops      fault = "redirect loop"
	badLogin   fault = "error behind a redirect"
)

// service is what the user's files say about a routed service. The templates read the exported fields.
type service struct {
	role      role
	Name      string
	Host      string
	Version   int
	Port      int
	RoutePort int
	Replicas  int
	// Restricted limits /admin to a subnet that the clients are not in.
	Restricted bool
	Fault      fault
}

func (s service) works() bool { return s.Fault == "" && s.RoutePort == s.Port }

// release is one state of the user's files.
type release struct {
	Web, App service
	// Database is a version, whose change restarts the database.
	Database int
}

func (r *release) service(which role) *service {
	if which == web {
		return &r.Web
	}
	return &r.App
}

func (r *release) works() bool { return r.Web.works() && r.App.works() }

// stackPlaceholder stands for the stack's name in a command.
const stackPlaceholder = "STACK"

// step is a planned event.
type step struct {
	name    string
	command []string
	// host is the number of the host that runs the command.
	host int
	// files are written before the command, unless they are nil.
	files *release
	// isBad is set if the command must fail.
	isBad bool
	// servesBadly is set for a bad step that visitors meet, because it starts no task that could be checked first.
	servesBadly bool
	// before must be served after a failure, and after must be served after exit code 0.
	before, after release
}

// planner turns events into steps. It tracks what the user expects, and never asks the cluster.
type planner struct {
	random *rand.Rand
	steps  []step
	// number is that of the step being planned, which makes versions, names and ports unique.
	number int
	// history has the releases that worked and were not rolled back.
	history []release
	// scaled has the replica counts that commands have set since the last release.
	scaled map[role]int
}

// newPlanner returns a planner whose first step deploys the stack.
func newPlanner(seed int) *planner {
	p := &planner{random: rand.New(rand.NewPCG(uint64(seed), 0)), scaled: map[role]int{}}
	var first release
	for _, r := range roles {
		*first.service(r) = service{
			role: r, Name: string(r), Host: fmt.Sprintf("%s.seed%d.test", r, seed),
			Port: 8000, RoutePort: 8000, Replicas: 1, Restricted: true,
		}
	}
	// A short sequence rarely scales a service and then updates it.
	switch seed % 4 {
	case 2:
		first.Web.Replicas = 2
	case 3:
		first.App.Replicas = 2
	}
	p.history = []release{first}
	p.steps = []step{{name: "first deploy", command: deployCommand(), host: 1, files: &first, after: first}}
	return p
}

func (p *planner) current() release { return p.history[len(p.history)-1] }

func (p *planner) allows(e event) bool { return e.isPossible == nil || e.isPossible(p) }

func (p *planner) add(e event, r role) {
	p.number++
	before := p.current()
	s := e.plan(p, r)
	s.name = e.name + ":" + string(r)
	s.host = 1 + p.random.IntN(hostCount)
	s.before = before
	s.after = p.current()
	if s.files != nil {
		s.after = *s.files
	}
	p.steps = append(p.steps, s)
}

// addRandom draws one of the possible events. It has its own source, so that a script
// with the same seed and events gets the same hosts and replica counts.
func (p *planner) addRandom(source *rand.Rand) {
	var choices []event
	for _, e := range events {
		if p.allows(e) {
			choices = append(choices, slices.Repeat([]event{e}, e.weight)...)
		}
	}
	p.add(choices[source.IntN(len(choices))], roles[source.IntN(len(roles))])
}

// addScript adds the events of a list such as "release:app rollback:app".
func (p *planner) addScript(script string) error {
	for word := range strings.FieldsSeq(script) {
		name, target, _ := strings.Cut(word, ":")
		at := slices.IndexFunc(events, func(e event) bool { return e.name == name })
		switch {
		case at < 0:
			return fmt.Errorf("%s: no such event", word)
		case !slices.Contains(roles, role(target)):
			return fmt.Errorf("%s: want EVENT:SERVICE, with a service among %s", word, roles)
		case !p.allows(events[at]):
			return fmt.Errorf("%s: not possible after the events before it", word)
		}
		p.add(events[at], role(target))
	}
	return nil
}

// scriptOf is the inverse of addScript.
func scriptOf(steps []step) string {
	var names []string
	for _, s := range steps[1:] {
		names = append(names, s.name)
	}
	return strings.Join(names, " ")
}
