package api

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	var set metric.Set
	m := &metrics{
		requests: set.CounterVec("shoal_api_requests_total", "Cluster API requests, by route and status.", "route", "status"),
		seconds: set.HistogramVec("shoal_api_request_seconds", "Cluster API request duration.",
			[]float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}, "route"),
	}
	return m, metric.Register(reg, set...)
}

func (m *metrics) observe(route string, status int, d time.Duration) {
	m.requests.WithLabelValues(route, strconv.Itoa(status)).Inc()
	m.seconds.WithLabelValues(route).Observe(d.Seconds())
}
