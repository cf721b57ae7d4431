package problem

import (
	"github.com/prometheus/client_golang/prometheus"
)

// gauge reports the list on every manager.
type gauge struct {
	monitor *Monitor
	desc    *prometheus.Desc
}

// Collector returns the metric shoal_problems.
func (m *Monitor) Collector() prometheus.Collector {
	labels := []string{"kind", "severity", "stack", "object"}
	return gauge{monitor: m, desc: prometheus.NewDesc("shoal_problems", "Problems of the cluster, as in `shoal problems`.", labels, nil)}
}

func (g gauge) Describe(out chan<- *prometheus.Desc) { out <- g.desc }

func (g gauge) Collect(out chan<- prometheus.Metric) {
	counts := map[[4]string]float64{}
	for _, p := range g.monitor.List(nil) {
		counts[[4]string{string(p.Kind), string(p.Severity), p.Stack, p.Object.Name}]++
	}
	for labels, count := range counts {
		out <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, count, labels[:]...)
	}
}
