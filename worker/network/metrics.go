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
	var set metric.Set
	m := &metrics{
		networks: set.Gauge("shoal_network_engine_networks", "Networks of the cluster on this node's engine, the gateway network included."),
		failures: set.Counter("shoal_network_apply_failures_total", "Failed attempts to apply the network configuration."),
		attach: set.Histogram("shoal_network_attach_seconds", "Time to make the networks of a task ready.",
			prometheus.ExponentialBuckets(0.001, 4, 8)), // 1 ms to 16 s
	}
	return m, metric.Register(r, set...)
}
