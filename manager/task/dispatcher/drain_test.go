package dispatcher_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// putRouted stores the service "site" of the stack "shop", with a route to port 80.
func (l *lab) putRouted(edit func(*state.Service)) {
	s := &state.Service{ActiveRoutes: []ingress.Route{{Host: "a.test", Port: 80}}}
	s.ID = "site"
	s.Spec.Annotations = swarm.Annotations{Name: "site", Labels: map[string]string{stackspec.Label: "shop"}}
	edit(s)
	l.store.Put(s)
	settle(100 * time.Millisecond)
}

func (w *worker) service(id string) assignment.Service {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known.Services[id]
}

func TestTaskStopsAfterTheRequestsOfAllProxies(t *testing.T) {
	fabricScenario(t, func(_ *testing.T, l *lab, ws []*worker) {
		l.putRouted(func(*state.Service) {})
		ws[1].Busy([]string{"p"})
		ws[2].Busy([]string{"p"})
		l.shutdown("p")
		settle(3 * time.Second)
		ws[1].Busy(nil)
		l.lead("m2")
		settle(5 * time.Second)
		l.checkWithdrawn("with a request through n3, under a new leader", "p", false)
		ws[2].Busy(nil)
		l.checkSoon("after the last request", "p", 0, 100*time.Millisecond)
	})
}

func TestRequestsDelayAStopOnlyForTheGracePeriod(t *testing.T) {
	fabricScenario(t, func(t *testing.T, l *lab, ws []*worker) {
		l.putRouted(func(*state.Service) {})
		ws[2].Busy([]string{"p"})
		l.shutdown("p")
		l.checkSoon("with an endless request", "p", 10*time.Second, 11*time.Second)
		ws[0].mu.Lock()
		defer ws[0].mu.Unlock()
		if got := ws[0].tasks["p"].DrainTime; got != 10*time.Second {
			t.Errorf("the worker allows %s for requests", got)
		}
	})
}

func TestProxiesHearOfUpdatesAndDeploys(t *testing.T) {
	fabricScenario(t, func(t *testing.T, l *lab, ws []*worker) {
		expect := func(when, want string) {
			t.Helper()
			settle(100 * time.Millisecond)
			s := ws[3].service("site")
			if got := fmt.Sprint(s.HoldTime, s.FormerPorts); got != want {
				t.Errorf("%s: got %s, want %s", when, got, want)
			}
		}
		for _, step := range []struct {
			state swarm.UpdateState
			want  string
		}{
			{swarm.UpdateStateUpdating, "5m20s map[a.test:8080]"},
			{swarm.UpdateStatePaused, "0s map[a.test:8080]"},
			{swarm.UpdateStateRollbackStarted, "5m20s map[a.test:8080]"},
			{swarm.UpdateStateRollbackCompleted, "0s map[]"},
		} {
			l.putRouted(func(s *state.Service) {
				s.PreviousRoutes = []ingress.Route{{Host: "a.test", Port: 8080}}
				s.UpdateStatus = &swarm.UpdateStatus{State: step.state}
			})
			expect(string(step.state), step.want)
		}
		l.store.Put(&state.Stack{Name: "shop", Phase: stackspec.Deploying})
		expect("during a deploy", "5m20s map[]")
		l.store.Put(&state.Stack{Name: "shop", Phase: stackspec.Failed})
		expect("after it", "0s map[]")
	})
}

func TestRequestsWaitForAMovedTask(t *testing.T) {
	for before, want := range map[taskstate.State]time.Duration{taskstate.Running: 80 * time.Second, taskstate.Shutdown: 80 * time.Second, taskstate.Failed: 0} {
		fabricScenario(t, func(t *testing.T, l *lab, ws []*worker) {
			l.store.Put(task("old", "n1", onNetwork("ingress"), func(t *state.Task) {
				t.Slot = 7
				t.Desired = taskstate.Shutdown
				t.Status.State = before
			}))
			settle(time.Second)
			l.store.Put(task("new", "n2", onNetwork("ingress"), func(t *state.Task) {
				t.Slot = 7
				t.Status.State = taskstate.Starting
			}))
			settle(time.Second)
			ws[3].mu.Lock()
			defer ws[3].mu.Unlock()
			if got := ws[3].known.Endpoints["new"].HoldTime; got != want {
				t.Errorf("after a task that is %s: requests wait %s, want %s", before, got, want)
			}
		})
	}
}

func TestRequestsWaitWhileAVolumeMoves(t *testing.T) {
	fabricScenario(t, func(t *testing.T, l *lab, ws []*worker) {
		l.putRouted(func(*state.Service) {})
		l.store.Put(task("old", "n1", func(t *state.Task) {
			t.ServiceID = "site"
			t.Desired = taskstate.Shutdown
			t.Status.State = taskstate.Shutdown
			t.Volumes = []state.TaskVolume{{VolumeID: "data"}}
		}))
		for _, step := range []struct {
			volumeID     string
			isHeld, done bool
			want         time.Duration
		}{{"data", false, false, 0}, {"data", true, false, 80 * time.Second}, {"data", true, true, 0}, {"other", true, false, 0}} {
			move := &state.VolumeOperation{ID: "move-" + step.volumeID, Parts: []state.VolumePart{{VolumeID: step.volumeID}}, Done: step.done}
			if step.isHeld {
				move.HeldAt = time.Now()
			}
			l.store.Put(move)
			settle(time.Second)
			if got := ws[3].service("site").HoldTime; got != step.want {
				t.Errorf("%+v: requests wait %s", step, got)
			}
		}
	})
}
