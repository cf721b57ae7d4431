package control

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// PlanNetwork returns a new network with its subnets allocated.
func PlanNetwork(v *state.View, networkID string, r *network.CreateRequest, hosts []allocator.HostNetwork) (*state.Network, error) {
	if v.NetworkByName(r.Name) != nil {
		return nil, errdefs.ErrConflict.WithMessage(fmt.Sprintf("network with name %s already exists", r.Name))
	}
	if old := v.Ingress(); old != nil && r.Ingress {
		return nil, apierr.RPCExists("ingress network (%s) is already present", old.ID)
	}
	return allocator.NewNetwork(v, networkID, r, hosts...)
}

// checkUnused refuses to remove a network that anything is on, and names it.
func checkUnused(v *state.View, n *state.Network) error {
	const most = 10 // names, so that the message can be read
	found := query.Users(v, n, most+1)
	if len(found) == 0 {
		return nil
	}
	names := make([]string, 0, len(found))
	for _, u := range found {
		names = append(names, u.String())
	}
	if len(names) > most {
		names = append(names[:most], "and more")
	}
	first, all := found[0], strings.Join(names, ", ")
	if n.Spec.Ingress && first.Kind == "service" {
		return apierr.RPCPrecondition("ingress network cannot be removed because service %s depends on it; it is used by %s", first.ID, all)
	}
	return apierr.RPCPrecondition("network %s is in use by %s %s; network %s is used by %s", n.ID, first.Kind, first.ID, n.Spec.Name, all)
}

// PlanPrune removes the networks that nothing is on, but for ingress.
func PlanPrune(v *state.View, f query.PruneFilter) (changes []state.Change, report network.PruneReport) {
	for n := range v.Networks() {
		if n.Spec.Ingress || !f.Match(n.CreatedAt, n.Spec.Labels) || len(query.Users(v, n, 1)) > 0 {
			continue
		}
		changes = append(changes, state.Delete(state.KindNetwork, n.ID))
		report.NetworksDeleted = append(report.NetworksDeleted, n.Spec.Name)
	}
	return changes, report
}

// PlanAttach gives a container an address of each family of the network.
func PlanAttach(v *state.View, attachmentID string, r api.AttachRequest) (*state.Attachment, *state.Network, error) {
	n, err := query.FindNetwork(v, r.Network)
	if err != nil {
		return nil, nil, err
	}
	if v.Node(r.NodeID) == nil {
		return nil, nil, apierr.NotFound("node", r.NodeID)
	}
	if !n.Spec.Attachable {
		return nil, nil, errdefs.ErrPermissionDenied.WithMessage(fmt.Sprintf(
			"Could not attach to network %s: rpc error: code = PermissionDenied desc = network %s not manually attachable", r.Network, n.Spec.Name))
	}
	if n.NodeLocal {
		return nil, nil, apierr.Unsupported("A standalone container on the swarm-scoped "+n.DriverState.Name+" network "+n.Spec.Name, "run it as a service, or use a network with local scope")
	}
	at := &state.Attachment{ID: attachmentID, NetworkID: n.ID, NodeID: r.NodeID, Name: r.Name, Aliases: r.Aliases}
	for _, p := range n.Pools {
		wish := netip.Addr{}
		if p.Subnet.Addr().Is4() {
			wish = r.Addr
		}
		addr, err := allocator.FreeAddr(v, n.Spec.Name, p, wish)
		if err != nil {
			return nil, nil, fmt.Errorf("Could not attach to network %s: %w", r.Network, err) //nolint:staticcheck // the text is Docker's
		}
		at.Addrs = append(at.Addrs, netip.PrefixFrom(addr, p.Subnet.Bits()))
	}
	return at, n, nil
}

// PlanDetach deletes an attachment. If nodeID is set, it must be on that node.
func PlanDetach(v *state.View, ref, nodeID string) ([]state.Change, error) {
	at := v.Attachment(ref)
	if at == nil || nodeID != "" && at.NodeID != nodeID {
		return nil, apierr.NotFound("attachment", ref)
	}
	return []state.Change{state.Delete(state.KindAttachment, at.ID)}, nil
}

// onlyLeaving reports whether all that is on a network are tasks whose service
// has been removed.
func onlyLeaving(v *state.View, n *state.Network) bool {
	for range v.ServicesOfNetwork(n.ID) {
		return false
	}
	for range v.AttachmentsOfNetwork(n.ID) {
		return false
	}
	for t := range v.TasksOfNetwork(n.ID) {
		if v.Service(t.ServiceID) != nil {
			return false
		}
	}
	return !n.Spec.Ingress
}

// PlanNetworkRemoval deletes an unused network. With an error, leaving reports that
// only tasks of removed services use it.
func PlanNetworkRemoval(v *state.View, ref string) (changes []state.Change, leaving bool, err error) {
	n, err := query.FindNetwork(v, ref)
	if err != nil {
		return nil, false, err
	}
	if err := checkUnused(v, n); err != nil {
		return nil, onlyLeaving(v, n), err
	}
	return []state.Change{state.Delete(state.KindNetwork, n.ID)}, false, nil
}
