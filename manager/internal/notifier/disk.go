package notifier

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/go-units"

	"shoal/api/notify"
	"shoal/api/usage"
	"shoal/internal/noderpc"
	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

const (
	sampleEvery = time.Minute
	// diskGrace leaves a node time to remove unused images.
	diskGrace = 2 * time.Minute
	// A disk is a problem from fullPercent, until it is below clearPercent.
	fullPercent  = 90
	clearPercent = 85
)

// disks is the source for the file systems of nodes. Their usage is sampled, and not part of a view.
type disks struct {
	report    func(ctx context.Context, nodeID string) (usage.Report, error)
	sampledAt time.Time
	byNode    map[string][]usage.Disk // of the nodes that responded
}

func (d *disks) refresh(ctx context.Context, v *state.View) {
	if time.Since(d.sampledAt) < sampleEvery {
		return
	}
	nodes := slices.Collect(v.Nodes())
	fanout := noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down, Timeout: 3 * time.Second}
	replies := noderpc.Each(ctx, fanout, func(ctx context.Context, n *state.Node) ([]usage.Disk, error) {
		report, err := d.report(ctx, n.ID)
		return report.Host.Disks, err
	})
	d.sampledAt, d.byNode = time.Now(), map[string][]usage.Disk{}
	for i, reply := range replies {
		if reply.Err == nil {
			d.byNode[nodes[i].ID] = reply.Value
		}
	}
}

func (d *disks) conditions(v *state.View, _ time.Time) (found []condition) {
	for n := range v.Nodes() {
		sample, known := d.byNode[n.ID]
		keep := !known
		var causes []string
		for _, disk := range sample {
			used := 100 * (disk.Total - disk.Free) / max(1, disk.Total)
			keep = keep || used >= clearPercent
			if used >= fullPercent {
				causes = append(causes, fmt.Sprintf("%s is %d%% full, with %s free", disk.Path, used, units.BytesSize(float64(disk.Free))))
			}
		}
		for _, path := range query.Deref(v.NodeStorage(n.ID)).Full {
			causes = append(causes, query.FullPath(v, n.ID, path))
		}
		if name := query.NodeName(v, n.ID); keep || len(causes) > 0 {
			found = append(found, condition{
				kind: notify.DiskFull, key: "disk/" + n.ID, name: name, summary: "a disk of node " + name + " is nearly full",
				cause: strings.Join(causes, "; "), fix: `free space on the node; "docker system df" shows what uses it`,
				grace: diskGrace, keepOnly: len(causes) == 0,
			})
		}
	}
	return found
}

func volumeConditions(v *state.View, _ time.Time) (found []condition) {
	for p := range v.PersistentVolumes("") {
		if p.Alert == 0 || !p.Live() {
			continue
		}
		name := query.VolumeRef(v, p)
		found = append(found, condition{
			kind: notify.DiskFull, key: "volume/" + p.ID, name: name, summary: "volume " + name + " is nearly full", grace: diskGrace,
			cause: fmt.Sprintf("over %d%% of its size is used", p.Alert), fix: "shoal volume resize " + p.Name + " SIZE",
		})
	}
	return found
}
