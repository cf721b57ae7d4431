package history

import (
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/converge"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Metrics reports on each service and job by name. Jobs use the label "service" too, because Prometheus sets "job".
type Metrics struct {
	store   controller.Store
	leading func() bool
	series  map[string]*prometheus.Desc

	mu       sync.Mutex
	index    uint64
	replicas map[string]*swarm.ServiceStatus // cached, so that a scrape does not read every task
}

// NewMetrics returns a collector that reports only while this manager leads.
func NewMetrics(store controller.Store, leading func() bool) *Metrics {
	m := &Metrics{store: store, leading: leading, series: map[string]*prometheus.Desc{}, replicas: map[string]*swarm.ServiceStatus{}}
	for name, help := range map[string]string{
		"service_desired_replicas": "Replicas that should be running.",
		"service_running_replicas": "Replicas that are running and ready.",
		"service_restarts_total":   "Containers that ended unexpectedly or could not start.",
		"service_oom_kills_total":  "Containers that were killed for lack of memory.",
		"job_failed_runs_total":    "Runs that failed.",
		"job_last_run_failed":      "1 if the last run failed.",
		"job_last_success_seconds": "When the job last succeeded, in Unix time; 0 if that is not recorded.",
	} {
		m.series[name] = prometheus.NewDesc("shoal_"+name, help, []string{"service"}, nil)
	}
	return m
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range m.series {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	if !m.leading() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.store.View()
	m.invalidate(v)
	for s := range v.Services() {
		if s.OneOff == nil {
			m.collectService(out, v, s)
		}
	}
}

func (m *Metrics) collectService(out chan<- prometheus.Metric, v *state.View, s *state.Service) {
	report := func(name string, kind prometheus.ValueType, value float64) {
		out <- prometheus.MustNewConstMetric(m.series[name], kind, value, s.Spec.Name)
	}
	c := query.Deref(v.FailureCount(s.ID))
	report("service_restarts_total", prometheus.CounterValue, float64(c.Totals.Restarts))
	report("service_oom_kills_total", prometheus.CounterValue, float64(c.Totals.OOMKills))
	if query.IsJob(s.Spec.Mode) {
		lastFailed := 0.0
		if query.JobFailure(v, s, time.Now()) != "" {
			lastFailed = 1
		}
		report("job_last_run_failed", prometheus.GaugeValue, lastFailed)
		report("job_failed_runs_total", prometheus.CounterValue, float64(c.Totals.FailedRuns))
		report("job_last_success_seconds", prometheus.GaugeValue, float64(max(0, c.LastSuccess.Unix())))
		return
	}
	if m.replicas[s.ID] == nil {
		m.replicas[s.ID] = query.ServiceStatus(v, s)
	}
	desired, running := m.replicas[s.ID].DesiredTasks, m.replicas[s.ID].RunningTasks
	if running < desired && (converge.RunsOnce(&s.Spec) || converge.Periodic(&s.Spec)) {
		if progress, _ := query.Judge(v, s, time.Now()); progress.Converged { // the others have finished their work
			desired = running
		}
	}
	report("service_desired_replicas", prometheus.GaugeValue, float64(desired))
	report("service_running_replicas", prometheus.GaugeValue, float64(running))
}

func (m *Metrics) invalidate(v *state.View) {
	events, ok := v.Since(m.index)
	m.index = v.Index()
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Task:
			delete(m.replicas, o.ServiceID)
		case *state.Service:
			delete(m.replicas, o.ID)
		case *state.Node:
			ok = false
		}
	}
	if !ok {
		clear(m.replicas)
	}
}
