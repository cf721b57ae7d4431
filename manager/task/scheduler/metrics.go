package scheduler

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	round     prometheus.Histogram
	decisions *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) (metrics, error) {
	var set metric.Set
	m := metrics{
		round: set.Histogram("shoal_scheduler_round_seconds", "Duration of a scheduling round, including commits.",
			prometheus.ExponentialBuckets(0.001, 2, 14)),
		decisions: set.CounterVec("shoal_scheduler_decisions_total", "Scheduling decisions: tasks assigned or found unschedulable.", "result"),
	}
	return m, metric.Register(r, set...)
}

func (m metrics) count(decisions []decision) {
	for _, d := range decisions {
		if d.nodeID == "" {
			m.decisions.WithLabelValues("unsuitable").Inc()
		} else {
			m.decisions.WithLabelValues("assigned").Inc()
		}
	}
}
