package release_test

import (
	"encoding/json"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"time"

	"shoal/api/rollout"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/internal/backoff"
	"shoal/manager/task/orchestrator/disruption"
	"shoal/raftstore/state"
)

// program returns the response of a task of some age to a request for a path.
type program func(path string, age time.Duration, random *rand.Rand) assignment.Response

func always(status assignment.Response) program {
	return func(string, time.Duration, *rand.Rand) assignment.Response { return status }
}

// changing runs one program until its task has an age, and then another.
func changing(before program, at time.Duration, after program) program {
	return func(path string, age time.Duration, random *rand.Rand) assignment.Response {
		if age < at {
			return before(path, age, random)
		}
		return after(path, age, random)
	}
}

// onPath runs a program for one path. The others work.
func onPath(only string, p program) program {
	return func(path string, age time.Duration, random *rand.Rand) assignment.Response {
		if path != only {
			return http.StatusOK
		}
		return p(path, age, random)
	}
}

func failingShare(share float64) program {
	return func(_ string, _ time.Duration, random *rand.Rand) assignment.Response {
		if random.Float64() < share {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	}
}

// site is the programs behind the routes of shop_web, their clients, and the proxy of h1. hosts.mu guards it.
type site struct {
	programs map[string]program // by image; the others respond with 200
	rates    map[string]float64 // mean requests per second, by path
	random   *rand.Rand

	checkTime time.Duration                        // of a route check
	isSilent  bool                                 // the proxy reports nothing
	asked     int                                  // requests of the cluster itself
	failed    int                                  // requests of clients
	expected  map[string][]assignment.RouteRequest // by task
	startedAt map[string]time.Time
	stalled   map[string]uint64         // by task
	seconds   []map[uint64]usage.Counts // by revision
	totals    map[uint64]usage.Counts
}

func (c *cluster) openSite(seed uint64) {
	c.locked(func() {
		c.site = &site{
			programs: map[string]program{}, rates: map[string]float64{}, random: rand.New(rand.NewPCG(seed, 1)),
			expected:  map[string][]assignment.RouteRequest{},
			startedAt: map[string]time.Time{}, stalled: map[string]uint64{}, totals: map[uint64]usage.Counts{},
		}
	})
}

func (c *cluster) setProgram(image string, p program) {
	c.locked(func() { c.site.programs[image] = p })
}

func (c *cluster) setRate(path string, rate float64) { c.locked(func() { c.site.rates[path] = rate }) }

func (s *site) respond(v *state.View, t *state.Task, path string) assignment.Response {
	if s.startedAt[t.ID].IsZero() {
		s.startedAt[t.ID] = time.Now()
	}
	if p := s.programs[v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image]; p != nil {
		return p(path, time.Since(s.startedAt[t.ID]), s.random)
	}
	return http.StatusOK
}

// checkStart returns the status of a new task that does not respond as its verdict's baseline asks, or nil. s may be nil.
func (s *site) checkStart(v *state.View, t *state.Task) *taskstate.Status {
	isStarting := t.Desired == taskstate.Running && t.Status.State >= taskstate.Assigned && t.Status.State < taskstate.Running
	service := v.Service(t.ServiceID)
	if s == nil || !isStarting || service == nil {
		return nil
	}
	assigned := assignment.Service{Routes: service.ActiveRoutes, Expected: service.Expectation(v.Verdict(service.ID))}
	if requests := assigned.ExpectedRequests(t.Revision); requests != nil {
		s.expected[t.ID] = requests
	}
	for _, request := range s.expected[t.ID] {
		s.asked++
		if got := s.respond(v, t, request.Path); !request.Accepts(got) {
			return &taskstate.Status{
				State: taskstate.Starting, ContainerID: t.ID, Reason: taskstate.ReasonPortClosed, Response: int(got),
				Message: taskstate.MessagePortClosed + "80: " + request.Describe(got),
			}
		}
	}
	return nil
}

// serveSecond sends the requests of one second, which arrive at random. s may be nil.
func (s *site) serveSecond(v *state.View) {
	web := v.ServiceByName("shop_web")
	if s == nil || web == nil {
		return
	}
	serving := slices.DeleteFunc(slices.Collect(v.TasksOfService(web.ID)), func(t *state.Task) bool {
		return !disruption.Available(v, t) || web.RoleOf(t) != rollout.Active
	})
	second := map[uint64]usage.Counts{}
	for _, path := range slices.Sorted(maps.Keys(s.rates)) {
		for at := s.random.ExpFloat64(); at < s.rates[path] && len(serving) > 0; at += s.random.ExpFloat64() {
			t := serving[s.random.IntN(len(serving))]
			got := s.respond(v, t, path)
			if !got.Succeeds() {
				s.failed++
			}
			if got == assignment.NoResponse {
				s.stalled[t.ID]++
				continue
			}
			counts := second[t.Revision]
			counts.Observe(time.Millisecond, !got.Works())
			second[t.Revision] = counts
		}
	}
	for revision, counts := range second {
		s.totals[revision] = s.totals[revision].Plus(counts)
	}
	s.seconds = append(s.seconds[max(0, len(s.seconds)+1-int(usage.RecentWindow.Seconds())):], second)
}

func (s *site) report(v *state.View) (report usage.Report) {
	web := v.ServiceByName("shop_web")
	if web == nil || s.isSilent {
		return report
	}
	stalled := map[uint64]uint64{} // has the revisions with a running task
	for t := range v.TasksOfService(web.ID) {
		if t.Status.State == taskstate.Running {
			stalled[t.Revision] += s.stalled[t.ID]
		}
	}
	for revision := range stalled {
		r := usage.Requests{ServiceID: web.ID, Revision: revision, Total: s.totals[revision], Stalled: stalled[revision]}
		for _, second := range s.seconds {
			r.Recent.Add(second[revision])
		}
		report.Requests = append(report.Requests, r)
	}
	return report
}

// closedPort is one on which no program listens.
const closedPort = 9229

// RoundTrip serves the route checks of the leader.
func (h *hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	var takes time.Duration
	h.locked(func() {
		if h.site != nil {
			takes = h.site.checkTime
		}
	})
	if takes > 0 {
		if err := backoff.Pause(r.Context(), takes); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var check assignment.RouteCheck
	if h.site == nil || r.URL.Path != assignment.RouteCheckPath || json.NewDecoder(r.Body).Decode(&check) != nil {
		return nil, errors.New("the node does not serve that")
	}
	v := h.store.View()
	var responses []assignment.Response
	for _, port := range check.Ports {
		response := assignment.Listening
		if port == closedPort {
			response = assignment.NoResponse
		}
		responses = append(responses, response)
	}
	for _, request := range check.Requests {
		h.site.asked++
		send := func() assignment.Response { return h.site.respond(v, v.Task(check.TaskID), request.Path) }
		got := send()
		if got.Works() != send().Works() {
			got = send()
		}
		responses = append(responses, got)
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(responses)
	return w.Result(), err
}
