package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
)

// runLedger checks I20 for services with one period. It remembers runs that were pruned.
type runLedger struct {
	period time.Duration
	seen   uint64
	last   map[string]time.Time // the latest scheduled time, by service
	states map[jobspec.State]int
	manual int
}

func newRunLedger(period time.Duration, seen uint64) *runLedger {
	return &runLedger{period: period, seen: seen, last: map[string]time.Time{}, states: map[jobspec.State]int{}}
}

func (l *runLedger) enter(e state.Event) error {
	r, _ := e.New.(*state.JobRun)
	if r == nil {
		return nil
	}
	l.states[r.Status.State]++
	if old, ok := e.Old.(*state.JobRun); ok {
		if !old.Status.State.Active() {
			return fmt.Errorf("I20: run %s became %s after it was %s", r.ID, r.Status.State, old.Status.State)
		}
		return nil
	}
	if r.Trigger == jobspec.ByUser {
		l.manual++
		return nil
	}
	if last, ok := l.last[r.ServiceID]; ok && r.ScheduledAt.Sub(last) != l.period {
		return fmt.Errorf("I20: the run for %v follows the run for %v", r.ScheduledAt, last)
	}
	l.last[r.ServiceID] = r.ScheduledAt
	return nil
}

// watch lets d pass, and enters all changes.
func (l *runLedger) watch(w *world, d time.Duration) {
	w.until(d, func() bool {
		events, complete := w.referee.view.Since(l.seen)
		if !complete {
			w.broken("I20: changes after %d cannot be checked", l.seen)
		}
		l.seen = w.referee.view.Index()
		for _, e := range events {
			if err := l.enter(e); err != nil {
				w.broken("%v", err)
			}
		}
		return false
	})
}

// Leaders are killed just before, at and just after scheduled times, and once the
// quorum is lost. The history is pruned at once, so it cannot prevent duplicates.
func TestCronUnderLeaderKills(t *testing.T) {
	const period = 10 * time.Second
	kills := campaign(t, "SIM_KILLS", 8, 500)
	with(t, size{managers: 3, workers: 2}, func(t *testing.T, w *world) {
		w.step()
		ledger := newRunLedger(period, w.referee.view.Index())
		for name, schedule := range map[string]string{
			"forbid": "@every 10s; keep_ok=0; keep_failed=0", "all": "*/10 * * * * *; missed=all; overlap=queue",
			"replace": "@every 10s; overlap=replace", "manual": "@yearly; overlap=replace",
		} {
			spec := specOf(name, imageJob, "2", []string{"job", "small"})
			spec.Labels = map[string]string{jobspec.Label: schedule}
			if err := w.users.ask(http.MethodPost, "/services/create", spec, nil); err != nil {
				t.Fatal(err)
			}
		}
		for i := range kills {
			ledger.watch(w, period)
			ledger.watch(w, time.Until(time.Now().Truncate(period).Add(period-time.Second)))
			offsets := []time.Duration{-500 * time.Millisecond, 0, time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond}
			time.Sleep(time.Until(time.Now().Round(period).Add(offsets[i%len(offsets)]))) // virtual
			w.users.do(func() {
				if err := w.users.ask(http.MethodPost, "/shoal/v1/jobs/manual/runs", nil, nil); err != nil {
					w.note("job run: %v", err)
				}
			})
			down, outage := []string{w.referee.leading()}, 5*time.Second
			if i == kills/2 {
				down, outage = append(down, map[bool]string{true: "m2", false: "m1"}[down[0] == "m1"]), time.Minute
			}
			for _, name := range down {
				w.crash(name)
			}
			ledger.watch(w, outage)
			for _, name := range down {
				w.start(name)
			}
			w.users.change("forbid", func(s *swarm.ServiceSpec) { s.TaskTemplate.ForceUpdate++ })
		}
		ledger.watch(w, 2*period)
		for service, last := range ledger.last {
			if time.Since(last) > period+time.Second {
				t.Errorf("I20: service %s has no run after %v", service, last)
			}
		}
		if len(ledger.last) != 3 || ledger.states[jobspec.Succeeded] < 3*kills || ledger.states[jobspec.Missed] == 0 || ledger.manual > kills || ledger.manual < kills-1 {
			t.Errorf("%d services ran, with %d manual runs for %d requests: %v", len(ledger.last), ledger.manual, kills, ledger.states)
		}
		t.Logf("%d kills; runs by state: %v", kills, ledger.states)
	})
}

func TestRunLedgerDetectsViolations(t *testing.T) {
	for second, valid := range map[int64]bool{10: false, 20: true, 30: false} {
		l := newRunLedger(10*time.Second, 0)
		enter := func(second int64) error {
			return l.enter(state.Event{New: &state.JobRun{ServiceID: "s", ScheduledAt: time.Unix(second, 0)}})
		}
		if err := enter(10); err != nil {
			t.Fatal(err)
		}
		if err := enter(second); (err == nil) != valid || err != nil && !strings.HasPrefix(err.Error(), "I20") {
			t.Errorf("a run at second %d after one at 10: %v", second, err)
		}
	}
}
