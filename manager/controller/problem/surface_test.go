package problem_test

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/notify"
	"shoal/manager/controller/problem"
	"shoal/raftstore/state"
)

// scenario raises one kind of problem.
type scenario struct {
	name  string
	kind  notify.Kind
	check string // the line of "shoal status"
	state string // optional
	// audience is "shop" for a problem of that stack, "all" for one that every stack sees, and otherwise "".
	audience string
	// delay is when it must be listed at the latest.
	delay time.Duration
	raise func(*cluster)
	// obscure takes the evidence away without repairing anything. Optional.
	obscure func(*cluster)
	repair  func(*cluster)
	// isLocal means that only the manager that has found it knows of it.
	isLocal     bool
	needsLevel4 bool
}

func scenarios() []scenario {
	return slices.Concat(nodeScenarios(), pathScenarios(), serviceScenarios(), jobScenarios(), routeScenarios(), certificateScenarios(), volumeScenarios(), gitScenarios(),
		updateScenarios(), waitScenarios(), accessScenarios())
}

// The kind that only informs has TestDataWithoutABackupIsListedButNotSent.
func TestEveryKindHasAScenario(t *testing.T) {
	for _, kind := range problem.ListedKinds() {
		if kind != notify.BackupMissing && !slices.ContainsFunc(scenarios(), func(s scenario) bool { return s.kind == kind }) {
			t.Errorf("no scenario raises %s", kind)
		}
	}
}

func TestProblemsAreShownEverywhereUntilTheirRepair(t *testing.T) {
	const messageTime = 6 * time.Minute
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			inCluster(t, state.Level, func(c *cluster) {
				s.raise(c)
				c.pass(s.delay + 15*time.Second)
				raised := c.wantShown(s)
				c.wantScoped(s, raised)
				c.pass(messageTime)
				c.wantStatuses(s.kind, notify.Firing)

				if s.obscure != nil {
					s.obscure(c)
				}
				if !s.isLocal {
					c.elect()
				}
				c.pass(20 * time.Minute)
				if later := c.wantShown(s); !later.StartedAt.Equal(raised.StartedAt) || later.ID != raised.ID {
					t.Errorf("it has become %+v from %+v", later, raised)
				}
				if slices.Contains(c.statuses(s.kind), notify.Resolved) {
					t.Fatal("resolved before its repair")
				}

				s.repair(c)
				c.pass(2 * time.Minute)
				c.wantNoProblems()
				if got := c.statuses(s.kind); got[len(got)-1] != notify.Resolved {
					t.Errorf("messages: %s", got)
				}
			})
		})
	}
}

func TestElectionsDoNotDelayTheReportOfADownNode(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		node := downNode("n2")
		node.DownSince = time.Now()
		c.Put(node)
		for range 10 {
			c.pass(20 * time.Second)
			c.elect()
		}
		c.wantStatuses(notify.NodeDown, notify.Firing)
	})
}

func (c *cluster) wantStatuses(kind notify.Kind, want ...notify.Status) {
	c.t.Helper()
	if got := c.statuses(kind); !slices.Equal(got, want) {
		c.t.Fatalf("messages about %s: got %s, want %s", kind, got, want)
	}
}

// wantShown returns the scenario's problem, which every surface must have.
func (c *cluster) wantShown(s scenario) api.Problem {
	c.t.Helper()
	listed := c.leader.List(nil)
	i := slices.IndexFunc(listed, func(p api.Problem) bool { return p.Kind == s.kind })
	if i < 0 {
		c.t.Fatalf("%s is not among %+v", s.kind, listed)
	}
	p := listed[i]
	if slices.Contains([]string{string(p.Severity), p.Object.Name, p.State, p.Summary, p.Cause, p.Fix}, "") || p.StartedAt.IsZero() {
		c.t.Errorf("incomplete: %+v", p)
	}
	if s.state != "" && p.State != s.state {
		c.t.Errorf("the state is %q, want %q", p.State, s.state)
	}
	if !s.isLocal && !slices.Contains(c.follower.List(nil), p) {
		c.t.Errorf("a follower lacks %+v", p)
	}
	status := c.leader.Status(nil)
	if !slices.ContainsFunc(status, func(f api.Finding) bool { return f.Check == s.check && f.Level == api.Warn }) {
		c.t.Errorf("no warning for %s in %+v", s.check, status)
	}
	if slices.ContainsFunc(status, func(f api.Finding) bool { return f.Level == api.Bad }) {
		c.t.Errorf("a problem fails a check: %+v", status)
	}
	if c.gauge(s.kind) == 0 {
		c.t.Error("the gauge is 0")
	}
	c.wantOnDashboard(p)
	c.wantExplained(p)
	return p
}

// wantExplained checks that no command about the object calls it well.
func (c *cluster) wantExplained(p api.Problem) {
	c.t.Helper()
	want := map[string]string{}
	switch {
	case p.Object.Type == api.ObjectNode, p.Object.Type == api.ObjectService:
		want["/shoal/v1/why/"+p.Object.ID] = p.Summary
	case p.Object.Type == api.ObjectVolume:
		want["/shoal/v1/why/web"] = p.Summary
		want["/shoal/v1/volumes"] = `"Message":"`
	case p.Kind == notify.RouteFailing:
		want["/shoal/v1/routes"] = p.Summary
		want["/shoal/v1/why/"+site] = p.Summary
	}
	for path, text := range want {
		if got := c.get(path); !strings.Contains(got, text) {
			c.t.Errorf("%s lacks %q: %s", path, text, got)
		}
	}
}

func (c *cluster) wantOnDashboard(p api.Problem) {
	c.t.Helper()
	paths := []string{"/"}
	list := map[api.ObjectType]string{
		api.ObjectNode: "/nodes", api.ObjectService: "/services", api.ObjectRoute: "/services", api.ObjectVolume: "/volumes",
	}[p.Object.Type]
	if list != "" {
		paths = append(paths, list+"/"+p.Object.ID)
		if page := c.page(nil, list); !strings.Contains(page, `class="badge bad"`) && !strings.Contains(page, `class="badge warn"`) {
			c.t.Errorf("%s has no badge for it:\n%s", list, page)
		}
	}
	for _, path := range paths {
		if page := c.page(nil, path); !strings.Contains(page, banner(p)) {
			c.t.Errorf("%s has no banner for %s:\n%s", path, p.ID, page)
		}
	}
}

func banner(p api.Problem) string { return `id="attention-` + html.EscapeString(p.ID) + `"` }

func (c *cluster) wantScoped(s scenario, p api.Problem) {
	c.t.Helper()
	for _, stack := range []string{"shop", "bank"} {
		rights := &access.Rights{Role: access.Viewer, Stacks: []string{stack}}
		listed := c.leader.List(rights)
		page := c.page(rights, "/")
		status := fmt.Sprint(c.leader.Status(rights))
		want := s.audience == "all" || s.audience == stack
		isListed := slices.ContainsFunc(listed, func(other api.Problem) bool { return other.ID == p.ID })
		if isListed != want || strings.Contains(page, banner(p)) != want || strings.Contains(status, "{"+s.check+" warn") != want {
			c.t.Errorf("a viewer of %s: want visible %t, got %+v and the status %s", stack, want, listed, status)
		}
		if all := fmt.Sprint(listed, status); stack == "bank" && (strings.Contains(all, "shop") || strings.Contains(all, "web")) {
			c.t.Errorf("a viewer of bank reads of shop: %s", all)
		}
	}
}

func (c *cluster) wantNoProblems() {
	c.t.Helper()
	if left := slices.Concat(c.leader.List(nil), c.follower.List(nil)); len(left) > 0 {
		c.t.Fatalf("still listed: %+v", left)
	}
	if status := c.leader.Status(nil); slices.ContainsFunc(status, func(f api.Finding) bool { return f.Level != api.OK }) {
		c.t.Errorf("status: %+v", status)
	}
	if page := c.page(nil, "/"); !strings.Contains(page, "No problems.") {
		c.t.Errorf("dashboard:\n%s", page)
	}
}
