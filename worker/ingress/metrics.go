package ingress

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/usage"
)

// collector exports the report of a node that has routes.
type collector struct {
	supervisor                   *Supervisor
	up, problems, floating       *prometheus.Desc
	requests, failures, inFlight *prometheus.Desc
	latency                      *prometheus.Desc
}

func newCollector(s *Supervisor) *collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &collector{
		supervisor: s,
		up:         desc("shoal_ingress_up", "1 if this node's proxy serves routes."),
		problems:   desc("shoal_ingress_problems", "Problems of this node's proxy, such as a port that is in use."),
		floating:   desc("shoal_ingress_floating_address", "1 if this node holds the floating address."),
		requests:   desc("shoal_ingress_requests_total", "Requests forwarded to a service.", "service"),
		failures:   desc("shoal_ingress_request_failures_total", "Requests with a 5xx status, a gRPC server error or no complete response.", "service"),
		latency:    desc("shoal_ingress_request_duration_seconds", "Time until a task sends the response header.", "service"),
		inFlight:   desc("shoal_ingress_requests_in_flight", "Requests that are being served or wait for a task.", "service"),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.up, c.problems, c.floating, c.requests, c.failures, c.inFlight, c.latency} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	table, report := c.supervisor.currentStatus().table, c.supervisor.Report()
	if table == nil {
		return
	}
	number := map[bool]float64{true: 1}
	out <- prometheus.MustNewConstMetric(c.up, prometheus.GaugeValue, number[report.Serving])
	out <- prometheus.MustNewConstMetric(c.floating, prometheus.GaugeValue, number[report.Floating])
	out <- prometheus.MustNewConstMetric(c.problems, prometheus.GaugeValue, float64(len(report.Problems)))
	seen := map[string]bool{} // a duplicate name would fail the whole scrape
	for _, s := range table.Services {
		if t, ok := report.Services[s.ID]; ok && !seen[s.Name] {
			seen[s.Name] = true
			total := c.supervisor.requests.total(s.ID)
			if total.Requests > 0 {
				out <- prometheus.MustNewConstHistogram(c.latency, total.Requests, total.Seconds(), latencyBuckets(total), s.Name)
			}
			out <- prometheus.MustNewConstMetric(c.requests, prometheus.CounterValue, float64(total.Requests), s.Name)
			out <- prometheus.MustNewConstMetric(c.failures, prometheus.CounterValue, float64(total.Failures), s.Name)
			out <- prometheus.MustNewConstMetric(c.inFlight, prometheus.GaugeValue, float64(t.InFlight), s.Name)
		}
	}
}

// latencyBuckets doubles from 1 ms, because the buckets of c end there too.
func latencyBuckets(c usage.Counts) map[float64]uint64 {
	buckets := map[float64]uint64{}
	for end := time.Millisecond; end < time.Minute; end *= 2 {
		buckets[float64(end)/float64(time.Second)] = c.Requests - c.Slower(end)
	}
	return buckets
}
