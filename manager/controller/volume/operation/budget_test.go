package operation

import (
	"strings"
	"testing"
	"time"

	"shoal/api/schedspec"
)

func TestDrainWaitsForTheDisruptionBudget(t *testing.T) {
	inWorld(t, func(w *world) {
		setBudget := func(b schedspec.Budget) {
			s := *w.View().Service("db")
			s.Scheduling = &schedspec.Policy{Disruption: &b}
			w.Put(&s)
		}
		w.addVolume("data")
		w.addService("db", mounts("data"))
		w.stallAt("copy 1")
		op := w.start(drain("a"))
		elapse(time.Second)
		setBudget(schedspec.Budget{MinAvailable: "1"}) // during the copy
		w.setHook(nil)
		elapse(2 * time.Hour)
		step := Describe(w.View(), w.View().VolumeOperation(op.Drain.Moves[0])).Step
		if w.volume("data").Held || !strings.Contains(step, "disruption budget of service db") {
			t.Fatalf("the move is at step %q", step)
		}
		setBudget(schedspec.Budget{MaxUnavailable: "1"})
		if op = w.wait(op); op.Error != "" || w.volume("data").Location.NodeID == "a" {
			t.Errorf("the drain ended with %q", op.Error)
		}
	})
}
