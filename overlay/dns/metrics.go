package dns

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	answered, nodata, nxdomain prometheus.Counter
	forwarded, refused, failed prometheus.Counter
	forwardSeconds             prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	var set metric.Set
	queries := set.CounterVec("shoal_dns_queries_total",
		"DNS queries by result: answered, nodata or nxdomain for cluster names; forwarded or failed for upstream names; refused for invalid queries.",
		"result")
	m := &metrics{
		answered: queries.WithLabelValues("answered"), nodata: queries.WithLabelValues("nodata"),
		nxdomain: queries.WithLabelValues("nxdomain"), forwarded: queries.WithLabelValues("forwarded"),
		refused: queries.WithLabelValues("refused"), failed: queries.WithLabelValues("failed"),
		forwardSeconds: set.Histogram("shoal_dns_forward_seconds", "Duration of upstream DNS queries.",
			[]float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2, 4}),
	}
	return m, metric.Register(reg, set...)
}
