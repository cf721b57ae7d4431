package network

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	networks prometheus.Gauge
	failures prometheus.Counter
	attach   prometheus.Histogram
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		networks: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_network_engine_networks", Help: "Networks of the cluster on this node's engine, the gateway network included.",
		}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shoal_network_apply_failures_total", Help: "Failed attempts to apply the network configuration.",
		}),
		attach: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_network_attach_seconds", Help: "Time to make the networks of a task ready.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 8), // 1 ms to 16 s
		}),
	}
	return m, metric.Register(r, m.networks, m.failures, m.attach)
}
