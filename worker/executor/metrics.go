package executor

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	up      prometheus.Gauge
	tasks   prometheus.Gauge
	orphans prometheus.Counter
	steps   *prometheus.HistogramVec

	withdrawTimeouts prometheus.Counter
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		up: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_executor_engine_up", Help: "1 while the engine of this node answers.",
		}),
		tasks: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_executor_tasks", Help: "Tasks on this node, including retained finished tasks.",
		}),
		orphans: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shoal_executor_orphans_total", Help: "Containers removed because no task accounted for them.",
		}),
		withdrawTimeouts: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shoal_executor_withdraw_timeouts_total", Help: "Tasks stopped before all nodes had removed them from load balancing.",
		}),
		steps: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "shoal_executor_step_seconds", Help: "Duration of task steps.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 9), // 1 ms to 65 s
		}, []string{"op", "result"}),
	}
	return m, metric.Register(r, m.up, m.tasks, m.orphans, m.steps, m.withdrawTimeouts)
}

func (m *metrics) observe(r result) {
	outcome := "ok"
	if r.err != nil {
		outcome = "error"
	}
	m.steps.WithLabelValues(string(r.op), outcome).Observe(time.Since(r.began).Seconds())
}
