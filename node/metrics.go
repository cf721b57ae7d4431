package node

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"shoal/api/route"
	"shoal/manager/authz"
	"shoal/node/listener"
)

func newRegistry(version string) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "shoal_build_info", Help: "1, labelled with the version of this binary.", ConstLabels: prometheus.Labels{"version": version},
	})
	info.Set(1)
	registry.MustRegister(info, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
}

// gatherers are where the process' metrics come from, and those of the roles
// that run now.
func (n *Node) gatherers() prometheus.Gatherers {
	gatherers := prometheus.Gatherers{n.registry}
	if m, _ := n.current(); m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		gatherers = append(gatherers, m.metrics...)
	}
	return gatherers
}

// serveMetrics answers /metrics, /healthz, /readyz and /livez on the metrics address,
// if one is set.
func (n *Node) serveMetrics(ctx context.Context) error {
	if n.cfg.MetricsAddr == "" {
		<-ctx.Done()
		return ctx.Err()
	}
	l, err := net.Listen("tcp", n.cfg.MetricsAddr)
	if err != nil {
		return fmt.Errorf("metrics address: %w", err)
	}
	mux := authz.Bind(route.For(route.Metrics), authz.Handlers{
		"GET /metrics": n.metricsHandler().ServeHTTP, "GET /healthz": n.healthz, "GET /readyz": n.readyz, "GET /livez": n.livez,
	})
	anonymous := func(*http.Request) authz.Caller { return authz.Caller{Role: route.Anonymous} }
	return listener.Serve(ctx, l, authz.Authenticate(anonymous, mux), nil)
}

func (n *Node) metricsHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		promhttp.HandlerFor(n.gatherers(), promhttp.HandlerOpts{}).ServeHTTP(w, r)
	})
}

// healthz says that the process answers, whatever the cluster does.
func (n *Node) healthz(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintln(w, "ok")
}
