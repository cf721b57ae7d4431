package hold

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

// Why a connection was not served.
const (
	reasonLimit   = "limit"
	reasonTimeout = "timeout"
	reasonExited  = "exited"
)

// stageOf names what a packet waits for. One connection can pass both stages.
func stageOf(p packet) string {
	if p.waitsForTask() {
		return "task"
	}
	return "listener"
}

type metrics struct {
	held            *prometheus.GaugeVec
	served, dropped *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	var set metric.Set
	m := &metrics{
		held:    set.GaugeVec("shoal_hold_connections", "Connections that are waiting for a task or for its listener.", "stage"),
		served:  set.CounterVec("shoal_hold_served_total", "Held connections that were passed on.", "stage"),
		dropped: set.CounterVec("shoal_hold_dropped_total", "Connections that could not be held any longer, or at all.", "stage", "reason"),
	}
	return m, metric.Register(r, set...)
}
