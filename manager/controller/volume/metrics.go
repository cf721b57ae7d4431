package volume

import (
	"maps"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
)

// collector reports volumes from the leader, which alone has the samples.
type collector struct {
	*Controller
	count, usedBytes, sizeBytes *prometheus.Desc
}

func newCollector(c *Controller) collector {
	labels := []string{"volume", "node"}
	return collector{
		Controller: c,
		count:      prometheus.NewDesc("shoal_volumes", "Volumes by phase.", []string{"phase"}, nil),
		usedBytes:  prometheus.NewDesc("shoal_volume_used_bytes", "Disk space that a volume uses.", labels, nil),
		sizeBytes:  prometheus.NewDesc("shoal_volume_size_bytes", "Requested size of a volume.", labels, nil),
	}
}

// Describe implements prometheus.Collector.
func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- c.count
	out <- c.usedBytes
	out <- c.sizeBytes
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	var samples map[string]int64
	c.withSamples(func(used map[string]int64) { samples = maps.Clone(used) })
	if samples == nil {
		return
	}
	v := c.Store.View()
	counts := map[volumespec.Phase]int{volumespec.Pending: 0, volumespec.Ready: 0, volumespec.Lost: 0, volumespec.Trashed: 0, volumespec.Deleting: 0}
	for p := range v.PersistentVolumes("") {
		counts[p.Phase]++
		if !p.Live() || !p.Claimed && len(p.Slots) == 0 {
			continue
		}
		ref, node := query.VolumeRef(v, p), binding.Hostname(v, p)
		if used, ok := samples[p.ID]; ok {
			out <- prometheus.MustNewConstMetric(c.usedBytes, prometheus.GaugeValue, float64(used), ref, node)
		}
		if size := p.Location.Size; size > 0 {
			out <- prometheus.MustNewConstMetric(c.sizeBytes, prometheus.GaugeValue, float64(size), ref, node)
		}
	}
	for phase, n := range counts {
		out <- prometheus.MustNewConstMetric(c.count, prometheus.GaugeValue, float64(n), string(phase))
	}
}
