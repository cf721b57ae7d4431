package raftstore

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/metric"
)

// Stats is what there is to know about a store at one moment.
type Stats struct {
	Leading       bool
	Term          uint64
	LastIndex     uint64 // raft's, of the last entry of the log
	Commit        uint64 // raft's, of the last entry known to be committed
	Applied       uint64 // raft's, of the last entry handed to the state
	Pending       uint64 // committed entries that the state has not been handed
	Index         uint64 // state.View.Index
	Snapshot      uint64 // raft's, of the last entry in the newest snapshot; 0: none
	LeaderChanges uint64 // seen by this manager
	Peers         int
	FreeBytes     uint64
	DiskBytes     uint64 // size of the disk
	DiskLow       bool

	HasLeader     bool
	Waiting       bool          // for its log, before it takes part in elections
	LastContact   time.Duration // since the leader was heard; 0 on the leader
	Appending     time.Duration // how long the write to the log that is under way has taken
	LogBytes      int64         // size of the file that the log is in
	FreeListBytes int           // what the list of that file's free pages takes
	SnapshotBytes int64
	SnapshotAge   time.Duration
}

// Stats returns figures for people and alarms.
func (s *Store) Stats() Stats {
	r := s.raft.Load()
	t, _ := s.term.get()
	s.leader.mu.Lock()
	changes := s.leader.changes
	s.leader.mu.Unlock()
	st := Stats{
		Leading: t != nil, Term: r.CurrentTerm(), LastIndex: r.LastIndex(), Applied: r.AppliedIndex(), Commit: r.CommitIndex(),
		Index: s.View().Index(), LeaderChanges: changes, Peers: len(s.members()),
		FreeBytes: s.space.free.Load(), DiskBytes: s.space.total.Load(), DiskLow: s.space.low.Load(),
	}
	st.Pending = st.Commit - min(st.Commit, st.Applied)
	leader, _, _ := s.Leader()
	st.HasLeader, st.Waiting = leader != "", s.waiting.Load()
	if at := r.LastContact(); !st.Leading && !at.IsZero() {
		st.LastContact = time.Since(at)
	}
	s.disk.measure(&st, time.Now())
	return st
}

// measure fills in what there is on disk.
func (d *disk) measure(st *Stats, now time.Time) {
	st.Appending = d.timed.pending(now)
	if list, err := d.snapshots.List(); err == nil && len(list) > 0 {
		st.Snapshot, st.SnapshotBytes = list[0].Index, list[0].Size
		// raft names snapshots by term, index and milliseconds since 1970.
		if made, err := strconv.ParseInt(list[0].ID[strings.LastIndexByte(list[0].ID, '-')+1:], 10, 64); err == nil {
			st.SnapshotAge = max(0, now.Sub(time.UnixMilli(made)))
		}
	}
	if d.bolt == nil {
		return
	}
	st.FreeListBytes = d.bolt.Stats().FreelistInuse
	if file, err := os.Stat(filepath.Join(d.dir, boltFile)); err == nil {
		st.LogBytes = file.Size()
	}
}

// metrics are the figures that are counted rather than read.
type metrics struct {
	append  prometheus.Histogram
	commit  prometheus.Histogram
	updates prometheus.Histogram
}

func newMetrics() *metrics {
	seconds := func(name, help string) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 2.5, 14)})
	}
	return &metrics{
		append: seconds("shoal_raftstore_append_seconds", "Duration of Raft log appends, including fsync."),
		commit: seconds("shoal_raftstore_commit_seconds", "Time from proposing an entry to applying it on the leader."),
		updates: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_raftstore_entry_updates", Help: "Updates per log entry.", Buckets: prometheus.ExponentialBuckets(1, 2, 10),
		}),
	}
}

// appended counts a write to the log.
func (m *metrics) appended(took time.Duration) { m.append.Observe(took.Seconds()) }

// entry counts an entry of this leader.
func (m *metrics) entry(b *batch, took time.Duration) {
	m.commit.Observe(took.Seconds())
	m.updates.Observe(float64(len(b.updates)))
}

// gauges reads Stats when it is collected.
type gauges struct{ store *Store }

type gauge struct {
	name, help string
	value      func(Stats) float64
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func gaugeList() []gauge {
	return []gauge{
		{"leading", "1 on the leader.", func(s Stats) float64 { return flag(s.Leading) }},
		{"term", "Current Raft term.", func(s Stats) float64 { return float64(s.Term) }},
		{"last_index", "Last Raft log index.", func(s Stats) float64 { return float64(s.LastIndex) }},
		{"commit_index", "Last committed entry.", func(s Stats) float64 { return float64(s.Commit) }},
		{"applied_index", "Last applied log index.", func(s Stats) float64 { return float64(s.Applied) }},
		{"pending_entries", "Committed entries not yet applied.", func(s Stats) float64 { return float64(s.Pending) }},
		{"state_index", "Index of the last update in the state.", func(s Stats) float64 { return float64(s.Index) }},
		{"snapshot_index", "Last entry in the newest snapshot.", func(s Stats) float64 { return float64(s.Snapshot) }},
		{"leader_changes", "Leader changes since startup.", func(s Stats) float64 { return float64(s.LeaderChanges) }},
		{"managers", "Managers of the cluster.", func(s Stats) float64 { return float64(s.Peers) }},
		{"disk_free_bytes", "Free space on the Raft log's filesystem.", func(s Stats) float64 { return float64(s.FreeBytes) }},
		{"disk_bytes", "Size of the Raft log's filesystem.", func(s Stats) float64 { return float64(s.DiskBytes) }},
		{"has_leader", "1 while this manager knows a leader.", func(s Stats) float64 { return flag(s.HasLeader) }},
		{"waiting", "1 while this manager is waiting for initial replication and cannot vote.", func(s Stats) float64 { return flag(s.Waiting) }},
		{"last_contact_seconds", "Time since the last contact with the leader; 0 on the leader.", func(s Stats) float64 { return s.LastContact.Seconds() }},
		{"appending_seconds", "Duration of the log write in progress.", func(s Stats) float64 { return s.Appending.Seconds() }},
		{"log_file_bytes", "Size of the Raft log file.", func(s Stats) float64 { return float64(s.LogBytes) }},
		{"free_list_bytes", "Size of the Raft log file's freelist.", func(s Stats) float64 { return float64(s.FreeListBytes) }},
		{"snapshot_bytes", "Size of the newest snapshot.", func(s Stats) float64 { return float64(s.SnapshotBytes) }},
		{"snapshot_age_seconds", "Age of the newest snapshot, or 0 if there is none.", func(s Stats) float64 { return s.SnapshotAge.Seconds() }},
		{"disk_low", "1 while new objects are refused for lack of space.", func(s Stats) float64 { return flag(s.DiskLow) }},
	}
}

func (g gauge) desc() *prometheus.Desc {
	return prometheus.NewDesc("shoal_raftstore_"+g.name, g.help, nil, nil)
}

// Describe implements prometheus.Collector.
func (gauges) Describe(out chan<- *prometheus.Desc) {
	for _, g := range gaugeList() {
		out <- g.desc()
	}
}

// Collect implements prometheus.Collector.
func (c gauges) Collect(out chan<- prometheus.Metric) {
	stats := c.store.Stats()
	for _, g := range gaugeList() {
		out <- prometheus.MustNewConstMetric(g.desc(), prometheus.GaugeValue, g.value(stats))
	}
}

func (s *Store) collectors() []prometheus.Collector {
	return []prometheus.Collector{gauges{s}, s.metrics.append, s.metrics.commit, s.metrics.updates}
}

func (s *Store) register() error { return metric.Register(s.cfg.Registerer, s.collectors()...) }

func (s *Store) unregister() {
	if s.cfg.Registerer == nil {
		return
	}
	for _, c := range s.collectors() {
		s.cfg.Registerer.Unregister(c)
	}
}
