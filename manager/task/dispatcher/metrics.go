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
	var set metric.Set
	m := &metrics{
		statuses: set.Counter("shoal_dispatcher_statuses_total", "Task status updates committed."),
		refused:  set.Counter("shoal_dispatcher_refused_total", "Sessions refused."),
		downs:    set.Counter("shoal_dispatcher_nodes_down_total", "Nodes declared down by this manager."),
		leaving:  set.Gauge("shoal_dispatcher_tasks_leaving", "Tasks waiting for removal from load balancing before they stop."),
		unheard:  set.Counter("shoal_dispatcher_withdraw_unheard_total", "Tasks stopped without confirmation from an unreachable node."),
		withdraw: set.Histogram("shoal_dispatcher_withdraw_seconds", "Time to remove a task from load balancing on all nodes.",
			prometheus.ExponentialBuckets(0.001, 2, 14)),
		brake: set.Gauge("shoal_dispatcher_brake", "1 while rescheduling is suspended because too many nodes became unreachable."),
	}
	set.GaugeFunc("shoal_dispatcher_sessions", "Worker sessions that this manager holds.",
		func() float64 { return float64(h.count()) })
	set.GaugeFunc("shoal_dispatcher_pulls_waiting", "Nodes queued to pull an image, counted per image.",
		func() float64 { return float64(h.pullsWaiting()) })
	set.GaugeFunc("shoal_dispatcher_silence_seconds", "Longest time since a heartbeat from a connected node; the normal interval is 2 s.",
		func() float64 { return h.silence().Seconds() })
	return m, metric.Register(r, set...)
}
