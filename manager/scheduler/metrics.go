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
	m := metrics{
		round: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_scheduler_round_seconds", Help: "Duration of a scheduling round, including commits.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		}),
		decisions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_scheduler_decisions_total", Help: "Scheduling decisions: tasks assigned or found unschedulable.",
		}, []string{"result"}),
	}
	return m, metric.Register(r, m.round, m.decisions)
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
