package operation

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/volumespec"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// metrics is a prometheus.Collector. Only the leader reports on policies.
type metrics struct {
	store    controller.Store
	leading  atomic.Bool
	failures *prometheus.CounterVec
	age      *prometheus.Desc
	interval *prometheus.Desc
	blocked  *prometheus.Desc

	backupAge, verifiedAge, problem *prometheus.Desc
}

func newMetrics(store controller.Store) *metrics {
	labels := []string{"volume", "type"}
	m := &metrics{
		store: store,
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_volume_operation_failures_total", Help: "Volume operations that failed, including scheduled ones that could not start.",
		}, []string{"type"}),
		age:      prometheus.NewDesc("shoal_volume_copy_age_seconds", "Age of the newest scheduled snapshot or standby copy; without one, the age of the volume.", labels, nil),
		interval: prometheus.NewDesc("shoal_volume_copy_interval_seconds", "Configured interval of scheduled snapshots or standby refreshes.", labels, nil),
		blocked:  prometheus.NewDesc("shoal_volume_failover_blocked", "1 if a volume with failover cannot fail over.", labels[:1], nil),
	}
	labels = []string{"volume", "repository"}
	m.backupAge = prometheus.NewDesc("shoal_volume_backup_age_seconds", "Age of the last backup; +Inf without one.", labels, nil)
	m.verifiedAge = prometheus.NewDesc("shoal_volume_backup_verified_age_seconds",
		"Age of the last verified backup; +Inf without one.", labels, nil)
	m.problem = prometheus.NewDesc("shoal_volume_backup_problem",
		"1 for each volume or repository whose backup has failed, is overdue or is damaged.", []string{"object", "kind"}, nil)
	for _, kind := range []string{
		typeMove, typeDrain, typeSnapshot, typeRestore, typeClone, typeBackup, typeStandby, typePromote, typeVerify, typeFiles, typePrune,
	} {
		m.failures.WithLabelValues(kind)
	}
	return m
}

func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	m.failures.Describe(ch)
	ch <- m.age
	ch <- m.interval
	ch <- m.blocked
	ch <- m.backupAge
	ch <- m.verifiedAge
	ch <- m.problem
}

func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.failures.Collect(ch)
	if !m.leading.Load() {
		return
	}
	v := m.store.View()
	m.collectBackups(ch, v)
	for claim := range v.VolumeClaims() {
		m.collectFailover(ch, v, claim)
		for _, p := range v.VolumesOfClaim(claim.Spec.Name) {
			for _, s := range Schedules(v, p) {
				ref := query.VolumeRef(v, p)
				age := time.Since(cmp.Or(s.NewestAt, p.CreatedAt))
				ch <- prometheus.MustNewConstMetric(m.age, prometheus.GaugeValue, age.Seconds(), ref, s.Type)
				ch <- prometheus.MustNewConstMetric(m.interval, prometheus.GaugeValue, s.Every.Seconds(), ref, s.Type)
			}
		}
	}
}

func (m *metrics) collectFailover(ch chan<- prometheus.Metric, v *state.View, claim *state.VolumeClaim) {
	if claim.Spec.Failover == nil {
		return
	}
	for _, p := range v.VolumesOfClaim(claim.Spec.Name) {
		blocked := 0.0
		if v.FailoverProblem(p) != "" {
			blocked = 1
		}
		ch <- prometheus.MustNewConstMetric(m.blocked, prometheus.GaugeValue, blocked, query.VolumeRef(v, p))
	}
}

func (m *metrics) collectBackups(ch chan<- prometheus.Metric, v *state.View) {
	age := func(b volumespec.Backup) float64 {
		if b.ID == "" {
			return math.Inf(1)
		}
		return time.Since(b.TakenAt).Seconds()
	}
	for _, s := range query.BackupSubjects(v) {
		ch <- prometheus.MustNewConstMetric(m.backupAge, prometheus.GaugeValue, age(s.Record.Last), s.Name, s.Policy.To)
		ch <- prometheus.MustNewConstMetric(m.verifiedAge, prometheus.GaugeValue, age(s.Record.Verified), s.Name, s.Policy.To)
	}
	for _, p := range query.BackupProblems(v, time.Now()) {
		ch <- prometheus.MustNewConstMetric(m.problem, prometheus.GaugeValue, 1, p.Object, string(p.Kind))
	}
}
