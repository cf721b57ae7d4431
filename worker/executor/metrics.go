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
	var set metric.Set
	m := &metrics{
		up:               set.Gauge("shoal_executor_engine_up", "1 while the engine of this node answers."),
		tasks:            set.Gauge("shoal_executor_tasks", "Tasks on this node, including retained finished tasks."),
		orphans:          set.Counter("shoal_executor_orphans_total", "Containers removed because no task accounted for them."),
		withdrawTimeouts: set.Counter("shoal_executor_withdraw_timeouts_total", "Tasks stopped before all nodes had removed them from load balancing."),
		steps: set.HistogramVec("shoal_executor_step_seconds", "Duration of task steps.",
			prometheus.ExponentialBuckets(0.001, 4, 9), "op", "result"), // 1 ms to 65 s
	}
	return m, metric.Register(r, set...)
}

func (m *metrics) observe(r result) {
	outcome := "ok"
	if r.err != nil {
		outcome = "error"
	}
	m.steps.WithLabelValues(string(r.op), outcome).Observe(time.Since(r.began).Seconds())
}
