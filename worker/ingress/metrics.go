package ingress

import "github.com/prometheus/client_golang/prometheus"

// collector exports the report of a node that has routes.
type collector struct {
	supervisor                   *Supervisor
	up, problems, floating       *prometheus.Desc
	requests, failures, inFlight *prometheus.Desc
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
		requests:   desc("shoal_ingress_requests_total", "Requests for the routes of a service.", "service"),
		failures:   desc("shoal_ingress_request_failures_total", "Requests with a 5xx status or without a response.", "service"),
		inFlight:   desc("shoal_ingress_requests_in_flight", "Requests that are being served or wait for a task.", "service"),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.up, c.problems, c.floating, c.requests, c.failures, c.inFlight} {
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
			out <- prometheus.MustNewConstMetric(c.requests, prometheus.CounterValue, float64(t.Requests), s.Name)
			out <- prometheus.MustNewConstMetric(c.failures, prometheus.CounterValue, float64(t.Failures), s.Name)
			out <- prometheus.MustNewConstMetric(c.inFlight, prometheus.GaugeValue, float64(t.InFlight), s.Name)
		}
	}
}
