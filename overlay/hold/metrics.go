package hold

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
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
	m := &metrics{
		held: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "shoal_hold_connections", Help: "Connections that are waiting for a task or for its listener.",
		}, []string{"stage"}),
		served: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_hold_served_total", Help: "Held connections that were passed on.",
		}, []string{"stage"}),
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_hold_dropped_total", Help: "Connections that could not be held any longer, or at all.",
		}, []string{"stage", "reason"}),
	}
	if r == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{m.held, m.served, m.dropped} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("hold: register metrics: %w", err)
		}
	}
	return m, nil
}
