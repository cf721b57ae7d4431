package control

import (
	"cmp"
	"slices"

	"github.com/containerd/errdefs"

	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

const maxHostsInMaintenance = 1000

// PlanHostMaintenance starts the maintenance of a host, or with nil ends it.
func PlanHostMaintenance(v *state.View, name string, start *ingress.Maintenance) ([]state.Change, error) {
	if v.Cluster() == nil {
		return nil, apierr.NoCluster()
	}
	host, err := ingress.CanonicalHost(name)
	if err != nil {
		return nil, apierr.Invalid("%v", err)
	}
	isRouted := len(slices.Collect(v.ServicesOfHost(host))) > 0
	if !isRouted && !v.InMaintenance(host) {
		return nil, errdefs.ErrNotFound.WithMessage("no route has the host " + host + `: "shoal route ls" lists them`)
	}
	cluster := *v.Cluster()
	cluster.Maintenance = slices.DeleteFunc(slices.Clone(cluster.Maintenance), func(m ingress.Maintenance) bool { return m.Host == host })
	if start != nil {
		if len(cluster.Maintenance) >= maxHostsInMaintenance {
			return nil, apierr.Conflict("%d hosts are in maintenance already: end it for others", maxHostsInMaintenance)
		}
		cluster.Maintenance = append(cluster.Maintenance, ingress.Maintenance{Host: host, Allow: start.Allow})
		slices.SortFunc(cluster.Maintenance, func(a, b ingress.Maintenance) int { return cmp.Compare(a.Host, b.Host) })
	}
	if state.SameJSON(&cluster, v.Cluster()) {
		return nil, nil
	}
	return []state.Change{state.Put(&cluster)}, nil
}
