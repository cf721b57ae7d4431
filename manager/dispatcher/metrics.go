package dispatcher

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

type metrics struct {
	statuses prometheus.Counter
	refused  prometheus.Counter
	downs    prometheus.Counter
	brake    prometheus.Gauge
	leaving  prometheus.Gauge
	unheard  prometheus.Counter
	withdraw prometheus.Histogram
}

func newMetrics(r prometheus.Registerer, h *hub) (*metrics, error) {
	m := &metrics{
		statuses: prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_dispatcher_statuses_total", Help: "Task status updates committed."}),
		refused:  prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_dispatcher_refused_total", Help: "Sessions refused."}),
		downs:    prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_dispatcher_nodes_down_total", Help: "Nodes declared down by this manager."}),
		leaving:  prometheus.NewGauge(prometheus.GaugeOpts{Name: "shoal_dispatcher_tasks_leaving", Help: "Tasks waiting for removal from load balancing before they stop."}),
		unheard:  prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_dispatcher_withdraw_unheard_total", Help: "Tasks stopped without confirmation from an unreachable node."}),
		withdraw: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_dispatcher_withdraw_seconds", Help: "Time to remove a task from load balancing on all nodes.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		}),
		brake: prometheus.NewGauge(prometheus.GaugeOpts{Name: "shoal_dispatcher_brake", Help: "1 while rescheduling is suspended because too many nodes became unreachable."}),
	}
	gauge := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shoal_dispatcher_sessions", Help: "Worker sessions that this manager holds."},
		func() float64 { return float64(h.count()) })
	waiting := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shoal_dispatcher_pulls_waiting", Help: "Nodes queued to pull an image, counted per image."},
		func() float64 { return float64(h.pullsWaiting()) })
	silence := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shoal_dispatcher_silence_seconds", Help: "Longest time since a heartbeat from a connected node; the normal interval is 2 s."},
		func() float64 { return h.silence().Seconds() })
	return m, metric.Register(r, m.statuses, m.refused, m.downs, m.brake, m.leaving, m.unheard, m.withdraw, gauge, waiting, silence)
}
