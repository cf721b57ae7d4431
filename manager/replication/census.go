package replication

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// CensusConfig is what a manager knows of the cluster.
type CensusConfig struct {
	View       func() *state.View
	Voters     func() (all, reachable int)
	BackedUpAt func() time.Time
}

// census tells how the cluster is, as this manager has it, whenever it is asked:
// also while there is no leader.
type census struct {
	config CensusConfig
	series map[string]*prometheus.Desc
	tally  *tally
}

// NewCensus returns the collector.
func NewCensus(config CensusConfig) prometheus.Collector {
	c := census{config, map[string]*prometheus.Desc{}, &tally{}}
	for _, s := range []struct{ name, help, label string }{
		{"voters", "Voting managers.", ""},
		{"healthy_voters", "Reachable voting managers.", ""},
		{"quorum_margin", "Additional manager failures that the cluster can tolerate; negative when quorum is lost.", ""},
		{"nodes", "Nodes, by state.", "state"},
		{"tasks", "Desired and running tasks.", "kind"},
		{"oldest_pending_seconds", "How long the oldest task has waited for a node or an address.", ""},
		{"root_expiry_seconds", "When the root certificate expires, in Unix time.", ""},
		{"gossip_key_age_seconds", "Age of the newest gossip key.", ""},
		{"backup_age_seconds", "Time since this manager's newest verified backup was up to date.", ""},
	} {
		var labels []string
		if s.label != "" {
			labels = []string{s.label}
		}
		c.series[s.name] = prometheus.NewDesc("shoal_manager_"+s.name, s.help, labels, nil)
	}
	return c
}

// Describe implements prometheus.Collector.
func (c census) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range c.series {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (c census) Collect(out chan<- prometheus.Metric) {
	tell := func(name string, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(c.series[name], prometheus.GaugeValue, value, labels...)
	}
	now, v := time.Now(), c.config.View()
	voters, healthy := c.config.Voters()
	tell("voters", float64(voters))
	tell("healthy_voters", float64(healthy))
	tell("quorum_margin", float64(healthy-(voters/2+1)))
	if at := c.config.BackedUpAt(); !at.IsZero() {
		tell("backup_age_seconds", age(at, now).Seconds())
	}
	nodes := map[string]int{"ready": 0, "down": 0}
	for n := range v.Nodes() {
		nodes[string(n.Status.State)]++
	}
	for in, n := range nodes {
		tell("nodes", float64(n), in)
	}
	desired, running := c.tally.count(v)
	tell("tasks", float64(desired), "desired")
	tell("tasks", float64(running), "running")
	tell("oldest_pending_seconds", oldestWait(v, now).Seconds())
	if cluster := v.Cluster(); cluster != nil {
		tell("gossip_key_age_seconds", age(cluster.GossipKeyAt, now).Seconds())
		if root, err := pki.ParseCert(cluster.RootCert); err == nil {
			tell("root_expiry_seconds", float64(root.NotAfter.Unix()))
		}
	}
}

// age is 0 for what has never been.
func age(at, now time.Time) time.Duration {
	if at.IsZero() {
		return 0
	}
	return max(0, now.Sub(at))
}
