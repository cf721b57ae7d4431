package manager

import (
	"context"

	"shoal/manager/allocator"
	"shoal/manager/controller"
	"shoal/manager/cron"
	"shoal/manager/orchestrator"
	"shoal/manager/reaper"
	"shoal/manager/release"
	"shoal/manager/scheduler"
	"shoal/manager/stack"
	"shoal/raftstore/state"
)

// lead runs the loops of one term. Each starts from the state alone; one that
// fails is restarted while the others continue.
func (m *Manager) lead(ctx context.Context) error {
	if err := m.found(ctx); err != nil {
		return err
	}
	if err := m.ensureBackupKey(ctx); err != nil {
		return err
	}
	m.controllers.Run(ctx, map[string]controller.Controller{
		"orchestrator":  m.orchestrator.Run,
		"allocator":     m.allocator.Run,
		"scheduler":     m.scheduler.Run,
		"rebalancing":   m.scheduler.Rebalance,
		"reaper":        m.reaper.Run,
		"cron":          m.cron.Run,
		"stacks":        m.withHostNetworks(m.stacks.Run),
		"releases":      m.withHostNetworks(m.apps.Run),
		"hook-logs":     m.apps.CollectLogs,
		"volumes":       m.volumes.Reconcile,
		"volume-nodes":  m.volumes.Run,
		"volume-ops":    m.operations.Run,
		"volume-copies": m.operations.RunPolicies,
		"autoscaler":    m.autoscaler.Run,
		"dispatcher":    m.dispatcher.Run,
		"membership":    m.membership,
		"consistency":   m.compare,
		"announcement":  m.summon,
		"features":      m.raiseLevel,
		"tunnel-keys":   m.ca.RotateOverlayKeys,
		"gossip-keys":   m.ca.RotateGossipKeys,
		"root-rotation": m.ca.ReplaceRoot,
	})
	return ctx.Err()
}

// newLoops makes the loops that lead runs.
func (m *Manager) newLoops() (err error) {
	m.controllers, err = controller.New(controller.Config{Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.orchestrator, err = orchestrator.New(orchestrator.Config{Store: m.store, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.allocator, err = allocator.New(allocator.Config{Store: m.store, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.scheduler, err = scheduler.New(scheduler.Config{Store: m.store, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.reaper, err = reaper.New(reaper.Config{Store: m.store, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.cron, err = cron.New(cron.Config{Store: m.store, Log: m.log, Registerer: m.cfg.Registerer})
	if err != nil {
		return err
	}
	m.apps = release.New(release.Config{Store: m.store, Volumes: m.operations.Planner, Tail: m.Logs().Tail, Log: m.log})
	m.stacks, err = stack.New(stack.Config{Store: m.store, Tail: m.Logs().Tail, Log: m.log})
	return err
}

// Founding are the first objects of a new cluster.
type Founding struct {
	Cluster *state.Cluster
	Node    *state.Node
	// HostNetworks are those of the first node; the ingress network avoids them.
	HostNetworks []allocator.HostNetwork
}

// found writes the first objects of a new cluster, unless they are there.
func (m *Manager) found(ctx context.Context) error {
	f := m.cfg.Founding
	if f == nil {
		return nil
	}
	return m.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if v.Cluster() != nil {
			return nil, nil
		}
		ingress, err := allocator.FirstIngress(f.Cluster, f.HostNetworks...)
		if err != nil {
			return nil, err
		}
		first := *f.Cluster
		first.FeatureLevel, first.FeatureVersion = m.cfg.Level, m.cfg.Version
		return []state.Change{state.Put(&first), state.Put(f.Node), state.Put(ingress)}, nil
	})
}
