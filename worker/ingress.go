package worker

import (
	"net/http"
	"net/netip"

	ingressapi "shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/overlay/floating"
	"shoal/worker/ingress"
	"shoal/worker/network"
)

// proxiedPlane also gives the network state to the ingress proxy. Tasks wait for the plane alone.
type proxiedPlane struct {
	network.Plane
	ingress *ingress.Supervisor
}

// Set implements network.Plane.
func (p proxiedPlane) Set(k assignment.Known) uint64 {
	p.ingress.Set(k)
	return p.Plane.Set(k)
}

// addIngress puts the proxy between the network and its acknowledgments, if this program can run one.
func (w *Worker) addIngress(c *network.Config) (err error) {
	if !w.cfg.Helpers || w.cfg.IngressDir == "" {
		return nil
	}
	w.ingress, err = ingress.New(ingress.Config{
		NodeID: w.cfg.NodeID, StateDir: w.cfg.Dir, RunDir: w.cfg.IngressDir, DashboardHosts: w.cfg.DashboardHosts,
		Applied: c.Applied, Busy: w.busy, HasSession: w.hasSession.Load, ReachesAny: w.reachesAny,
		Wake: w.cfg.Wake, Record: w.recordRequests, Log: w.log, Registerer: w.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	c.Plane, c.Applied = proxiedPlane{c.Plane, w.ingress}, w.ingress.Acknowledge
	return nil
}

func (w *Worker) busy(taskIDs []string) { w.session.Busy(taskIDs) }

// IngressReport serves the state of the proxy. With ?check=ADDR, it only reports why that cannot be the floating address.
func (w *Worker) IngressReport(_ http.ResponseWriter, r *http.Request) (report ingressapi.Report, err error) {
	if w.ingress == nil {
		return report, nil
	}
	query := r.URL.Query()
	if !query.Has("check") {
		return w.ingress.Report(), nil
	}
	addr, err := netip.ParseAddr(query.Get("check"))
	if err != nil || !addr.Is4() {
		return report, apierr.Invalid("check: %.60q is not an IPv4 address", query.Get("check"))
	}
	if err := floating.Check(r.Context(), addr); err != nil {
		report.Problems = []string{err.Error()}
	}
	return report, nil
}

// RemoveIngress stops the proxy and releases the floating address, for a node that leaves. Run must have returned.
func (w *Worker) RemoveIngress() error {
	if w.ingress == nil {
		return nil
	}
	return w.ingress.Remove()
}
