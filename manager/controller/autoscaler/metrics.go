package autoscaler

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/autoscale"
	"shoal/manager/plan/query"
)

// metrics reports the gauges only on the leader, so that each series exists once.
type metrics struct {
	controller      *Controller
	decisions       *prometheus.CounterVec
	webhookFailures prometheus.Counter

	replicas, recommended, failing        *prometheus.Desc
	shortReplicas, shortCPUs, shortMemory *prometheus.Desc
}

func newMetrics(c *Controller) *metrics {
	gauge := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("shoal_autoscaler_"+name, help, []string{"service"}, nil)
	}
	return &metrics{
		controller: c,
		decisions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_autoscaler_decisions_total", Help: "Decisions that the controller recorded.",
		}, []string{"action"}),
		webhookFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shoal_autoscaler_webhook_failures_total", Help: "Webhook deliveries that failed.",
		}),
		replicas:      gauge("replicas", "Replicas that an autoscaled service should have."),
		recommended:   gauge("recommended_replicas", "Replicas that the signals propose, before limits."),
		failing:       gauge("signal_failing", "Whether a signal is unavailable."),
		shortReplicas: gauge("shortfall_replicas", "Replicas that are needed and cannot be placed."),
		shortCPUs:     gauge("shortfall_cpus", "CPUs that those replicas reserve."),
		shortMemory:   gauge("shortfall_memory_bytes", "Memory that those replicas reserve."),
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	m.decisions.Describe(out)
	m.webhookFailures.Describe(out)
	for _, d := range []*prometheus.Desc{m.replicas, m.recommended, m.failing, m.shortReplicas, m.shortCPUs, m.shortMemory} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	m.decisions.Collect(out)
	m.webhookFailures.Collect(out)
	v := m.controller.config.Store.View()
	for id, o := range m.controller.observations() {
		s := v.Service(id)
		if s == nil {
			continue
		}
		a := query.Deref(v.Autoscaler(id))
		short := query.Deref(a.Shortfall)
		if short.AtQuota { // these metrics ask for nodes
			short = autoscale.Shortfall{}
		}
		for desc, value := range map[*prometheus.Desc]float64{
			m.replicas: float64(s.Replicas()), m.recommended: float64(o.Recommended), m.failing: float64(min(len(a.Failure), 1)),
			m.shortReplicas: float64(short.Replicas), m.shortCPUs: float64(short.NanoCPUs) / 1e9, m.shortMemory: float64(short.MemoryBytes),
		} {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, s.Spec.Name)
		}
	}
}
