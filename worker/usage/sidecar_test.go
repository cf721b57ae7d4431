package usage

import (
	"testing"
	"time"

	"shoal/worker/engine"
)

func TestSidecarsCountTowardsTheirTask(t *testing.T) {
	main, sidecar := Container{TaskID: "t1", ID: "main"}, Container{TaskID: "t1", ID: "proxy", Sidecar: true}
	s, now := store{series: map[string]*series{}}, time.Now()
	s.setRunning([]Container{main, sidecar}, now)
	for i := range time.Duration(10) {
		now = now.Add(period)
		s.record(main, reading{engine.Stats{CPU: i * period, Memory: 100}, now})
		s.record(sidecar, reading{engine.Stats{CPU: time.Hour + i*period/2, Memory: 20}, now})
		if got := s.current(now); i > 0 && got[0].NanoCPUs > 1.5e9 || i == 9 && (got[0].NanoCPUs != 1.5e9 || got[0].Memory != 120) {
			t.Errorf("after %d periods: %+v", i, got)
		}
	}
}
