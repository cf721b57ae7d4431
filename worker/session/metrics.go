package session

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	open  prometheus.Gauge
	tries prometheus.Counter
}

func newMetrics(r prometheus.Registerer, unsent func() int) (metrics, error) {
	var set metric.Set
	m := metrics{
		open:  set.Gauge("shoal_session_open", "1 while this worker has a session with a manager."),
		tries: set.Counter("shoal_session_tries_total", "Session connection attempts."),
	}
	set.GaugeFunc("shoal_session_unsent_statuses", "Task statuses that no manager has committed yet.",
		func() float64 { return float64(unsent()) })
	return m, metric.Register(r, set...)
}
