package allocator

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
	"shoal/raftstore/state"
)

type metrics struct {
	given   *prometheus.CounterVec
	waiting *prometheus.GaugeVec
	full    prometheus.Gauge
	used    *prometheus.GaugeVec
	usable  *prometheus.GaugeVec
}

func newMetrics(r prometheus.Registerer) (metrics, error) {
	var set metric.Set
	m := metrics{
		given: set.CounterVec("shoal_allocator_given_total",
			"Allocations by kind: task, service, node, waiting (tasks marked as waiting) or released (cancelled tasks whose addresses were freed).",
			"kind"),
		waiting: set.GaugeVec("shoal_allocator_waiting", "Objects waiting for an address, a port or a mesh subnet, by kind.", "kind"),
		full:    set.Gauge("shoal_allocator_full_networks", "Networks without an address for the next task."),
		used: set.GaugeVec("shoal_allocator_addresses_used", "Addresses of a network in use by tasks, services and attached containers.",
			"network", "family"),
		usable: set.GaugeVec("shoal_allocator_addresses_usable", "Allocatable addresses of a network, including those in use.",
			"network", "family"),
	}
	return m, metric.Register(r, set...)
}

func (m metrics) count(out outcome) {
	for kind, n := range out.given {
		m.given.WithLabelValues(kind).Add(float64(n))
	}
}

// show tells how things stand. Of the networks, it looks at those that changed.
func (m metrics) show(v *state.View, t *term) {
	waiting := map[state.Kind]int{state.KindTask: len(t.waits.of), state.KindService: 0, state.KindNode: 0}
	for i := range t.stuck {
		waiting[i.kind]++
	}
	for kind, n := range waiting {
		m.waiting.WithLabelValues(string(kind)).Set(float64(n))
	}
	m.full.Set(float64(len(t.full)))
	u := t.usage
	for id := range u.touched { // first, as a new network may have the name of an old one
		if name, shown := u.names[id]; shown && v.Network(id) == nil {
			m.used.DeletePartialMatch(prometheus.Labels{"network": name})
			m.usable.DeletePartialMatch(prometheus.Labels{"network": name})
			delete(u.names, id)
		}
	}
	for id := range u.touched {
		if n := v.Network(id); n != nil {
			u.names[id] = n.Spec.Name
			m.network(n, u.used[id])
		}
	}
	clear(u.touched)
}

func (m metrics) network(n *state.Network, used *perFamily) {
	if used == nil {
		used = &perFamily{}
	}
	for _, family := range families(n) {
		name, count := "ipv6", used.v6
		if family[0].first.Is4() {
			name, count = "ipv4", used.v4
		}
		m.used.WithLabelValues(n.Spec.Name, name).Set(float64(count))
		m.usable.WithLabelValues(n.Spec.Name, name).Set(float64(usableOf(family)))
	}
}

// clear takes back what only a leader can tell.
func (m metrics) clear() {
	m.waiting.Reset()
	m.full.Set(0)
	m.used.Reset()
	m.usable.Reset()
}
