package worker

import (
	"net/http"
	"net/netip"

	"shoal/core/assignment"
)

// PathReport returns the nodes from which this one receives nothing.
func (w *Worker) PathReport(_ http.ResponseWriter, r *http.Request) (assignment.PathReport, error) {
	if w.plane == nil {
		return assignment.PathReport{Encryption: w.FabricConfig(r.Context()).Encryption}, nil
	}
	if r.URL.Query().Has(assignment.ParamRetest) {
		w.plane.RetestPaths()
	}
	return w.plane.PathReport(), nil
}

// ProbeManagers is overlay.Plane.ProbeManagers. A worker without a data plane needs no path.
func (w *Worker) ProbeManagers() (receives, sends bool) {
	if w.plane == nil {
		return true, true
	}
	return w.plane.ProbeManagers()
}

// HasLostManagers reports whether container traffic has stopped passing, and reaches no manager.
func (w *Worker) HasLostManagers() bool {
	if len(w.brokenPaths()) == 0 {
		return false
	}
	_, sends := w.ProbeManagers()
	return !sends
}

func (w *Worker) brokenPaths() []string {
	if w.plane == nil {
		return nil
	}
	return w.plane.BrokenPaths()
}

func (w *Worker) reachesAny(nodeIDs map[string]bool) bool {
	return w.plane == nil || w.plane.ReachesAny(nodeIDs)
}

// TunnelAddr returns the address inside the tunnel of a node that this one cannot connect to otherwise.
func (w *Worker) TunnelAddr(nodeID string) (addr netip.Addr, ok bool) {
	if w.plane == nil {
		return addr, false
	}
	return w.plane.TunnelAddr(nodeID)
}

// TunnelPort returns the cluster's setting, or 0 if it has none or is not known.
func (w *Worker) TunnelPort() int {
	if k := w.network.Known(); k != nil {
		return k.Config.TunnelPort
	}
	return 0
}
