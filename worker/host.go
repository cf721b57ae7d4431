package worker

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/overlay"
	"shoal/overlay/dns"
	"shoal/worker/ingress"
	"shoal/worker/pathcheck"
	"shoal/worker/volume/guard"
)

// The first arguments with which the worker runs its own program.
const (
	standbyCommand = "internal-dns-standby"
	probeCommand   = "internal-probe"
)

// maxConflicts bounds the port conflicts in a node's description.
const maxConflicts = 32

// RunHelper runs the helper process that args name, and reports whether they
// name one. A program that sets Config.Helpers must call it first.
func RunHelper(args []string) (isHelper bool, err error) {
	switch {
	case len(args) == 2 && args[0] == standbyCommand:
		return true, dns.RunStandby(args[1])
	case len(args) == 2 && args[0] == guard.Command:
		guard.Main(guard.Dir(args[1]))
		return true, nil
	case len(args) == 1 && args[0] == probeCommand:
		<-time.After(pathcheck.Lifetime)
		return true, nil
	}
	return ingress.RunHelper(args)
}

func (w *Worker) newPlane(tunnelKey []byte) (*overlay.Plane, error) {
	cfg := overlay.Config{NodeID: w.cfg.NodeID, TunnelKey: tunnelKey, Log: w.log, Registerer: w.cfg.Registerer, Wake: w.cfg.Wake}
	cfg.ClusterPort = w.cfg.ClusterPort
	cfg.GossipPort = w.cfg.GossipPort
	cfg.OnHostChange = func() {
		w.network.HostChanged()
		w.session.RefreshDescription()
	}
	if w.cfg.Helpers {
		cfg.DNSStandby = dns.Standby{Args: []string{standbyCommand}, Lease: filepath.Join(w.cfg.Dir, "dns.pid")}
	}
	return overlay.New(cfg)
}

func (w *Worker) portConflicts() []string {
	if w.plane == nil {
		return nil
	}
	list := w.plane.PortConflicts()
	return list[:min(len(list), maxConflicts)]
}

// describe returns the engine's description of the node, with port conflicts and without reserved memory.
func (w *Worker) describe(ctx context.Context) (swarm.NodeDescription, error) {
	d, err := w.engine.Describe(ctx)
	d.Resources.MemoryBytes = max(d.Resources.MemoryBytes-w.cfg.ReservedMemory, 0)
	if conflicts := w.portConflicts(); len(conflicts) > 0 {
		setEngineLabel(&d, assignment.PortConflictsLabel, strings.Join(conflicts, ","))
	}
	if w.plane != nil && w.plane.IsUnfiltered() {
		setEngineLabel(&d, assignment.UnfilteredLabel, "true")
	}
	return d, err
}

func setEngineLabel(d *swarm.NodeDescription, key, value string) {
	if d.Engine.Labels == nil {
		d.Engine.Labels = map[string]string{}
	}
	d.Engine.Labels[key] = value
}

// SyncContainers configures the standalone containers on cluster networks. Call
// it when one was created, started or connected.
func (w *Worker) SyncContainers(ctx context.Context) error { return w.network.SyncContainers(ctx) }

// FabricConfig returns the cluster's network settings. It is zero if no manager
// sends them within two seconds.
func (w *Worker) FabricConfig(ctx context.Context) assignment.FabricConfig {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return w.network.FabricConfig(ctx)
}

// PathChecker returns the runner of doctor's probe container, or nil if this
// worker cannot run one.
func (w *Worker) PathChecker() *pathcheck.Checker { return w.paths }

// Findings returns the problems that only the worker knows of.
func (w *Worker) Findings(ctx context.Context) (found []api.Finding) {
	if conflicts := w.portConflicts(); len(conflicts) > 0 {
		found = append(found, api.Finding{
			Check: "published ports", Level: api.Warn,
			Detail: fmt.Sprintf("not published on this node because a host program listens there: %s", strings.Join(conflicts, ", ")),
			Remedy: "stop that program (ss -tulpn shows it), or publish another port",
		})
	}
	found = append(found, w.holdFindings()...)
	if w.volumes != nil {
		found = append(found, w.volumes.Findings(ctx)...)
	}
	if w.ingress != nil {
		found = append(found, w.ingress.Findings(ctx)...)
	}
	// An unreachable engine is reported by its own check.
	if names, _ := w.network.Outdated(ctx); len(names) > 0 {
		found = append(found, api.Finding{Check: "networks", Level: api.Bad, Detail: outdatedDetail + ": " + strings.Join(names, ", "), Remedy: outdatedRemedy})
	}
	return found
}

const (
	outdatedDetail = "created by an earlier release, so the egress and host-mode ports of their containers bypass network policies, " +
		"and container names do not lead to other containers on this node"
	outdatedRemedy = "remove standalone containers from these networks, then drain and reactivate the node"
)

// logOutdatedNetworks reports them once, as soon as the engine responds.
func (w *Worker) logOutdatedNetworks(ctx context.Context) error {
	retry := backoff.Backoff{Min: time.Second, Max: time.Minute}
	names, err := w.network.Outdated(ctx)
	for ; err != nil; names, err = w.network.Outdated(ctx) {
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
	if len(names) > 0 {
		w.log.Error("networks are outdated", "networks", names, "detail", outdatedDetail, "remedy", outdatedRemedy)
	}
	return nil
}
