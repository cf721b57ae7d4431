// Package volume keeps the records of volumes in agreement with the nodes. It discovers
// plain volumes, detects lost ones, samples usage, and has nodes activate, grow, set aside
// and delete data.
//
// It owns NodeStorage and, of a PersistentVolume, Inactive, Identity, Alert, IdleSince,
// the phases Ready and Lost, and the release of shared storage.
package volume

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/core/volumerpc"
	"shoal/internal/metric"
	"shoal/manager/controller"
	"shoal/manager/controller/volume/disk"
	"shoal/raftstore/state"
)

// Config is what a Controller needs.
type Config struct {
	Store      controller.Store
	Agent      func(nodeID string) volumerpc.Agent
	Log        *slog.Logger
	Registerer prometheus.Registerer // optional
}

// Controller runs on the leader.
type Controller struct {
	Config
	disks *disk.Reconciler

	mu   sync.Mutex
	used map[string]int64 // samples by volume ID; nil unless this manager leads
}

// New returns a controller. Run and Reconcile start its two parts.
func New(c Config) (*Controller, error) {
	ctl := &Controller{Config: c, disks: disk.New(disk.Config{Store: c.Store, Agent: c.Agent})}
	return ctl, metric.Register(c.Registerer, newCollector(ctl))
}

// Reconcile makes the changes that need no node, until ctx ends.
func (c *Controller) Reconcile(ctx context.Context) error {
	queue := controller.Queue{
		Store: c.Store, Kind: state.KindPersistentVolume, Pace: controller.Every(20 * time.Millisecond),
		All: allVolumes, Touched: touchedVolumes,
		Plan: func(v *state.View, id string, now time.Time) (controller.Result, error) {
			changes, due := plan(v, id, now)
			return controller.Result{Changes: changes, Due: due}, nil
		},
	}
	return queue.Run(ctx)
}

// Used returns the latest sample of the bytes that a volume uses.
func (c *Controller) Used(volumeID string) (int64, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	used, ok := c.used[volumeID]
	return used, ok
}

func (c *Controller) withSamples(f func(used map[string]int64)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.used != nil {
		f(c.used)
	}
}

func (c *Controller) resetSamples(to map[string]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used = to
}
