package controller

import "github.com/prometheus/client_golang/prometheus"

// metrics is a prometheus.Collector.
type metrics struct {
	errors   *prometheus.CounterVec
	missed   *prometheus.CounterVec
	duration *prometheus.HistogramVec
	failing  *prometheus.Desc
	running  func() []*tracker
}

func newMetrics(running func() []*tracker) *metrics {
	labels := []string{"controller"}
	return &metrics{
		running: running,
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_controller_errors_total", Help: "Failed reconciliations and controller restarts.",
		}, labels),
		missed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_controller_missed_changes_total", Help: "Changes that only the periodic resync found; should be 0.",
		}, labels),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "shoal_controller_round_seconds", Help: "Duration of a reconciliation round.", Buckets: prometheus.ExponentialBuckets(0.001, 10, 5),
		}, labels),
		failing: prometheus.NewDesc("shoal_controller_failing_objects", "Objects that are being retried after an error.", labels, nil),
	}
}

func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	m.errors.Describe(ch)
	m.missed.Describe(ch)
	m.duration.Describe(ch)
	ch <- m.failing
}

func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.errors.Collect(ch)
	m.missed.Collect(ch)
	m.duration.Collect(ch)
	for _, t := range m.running() {
		ch <- prometheus.MustNewConstMetric(m.failing, prometheus.GaugeValue, float64(len(t.current())), t.name)
	}
}
