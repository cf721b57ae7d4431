package query

import (
	"shoal/api"
	"shoal/raftstore/state"
)

// PresentAttachment converts an attachment for clients. n may be nil.
func PresentAttachment(a *state.Attachment, n *state.Network) api.Attachment {
	out := api.Attachment{ID: a.ID, NodeID: a.NodeID, Name: a.Name, NetworkID: a.NetworkID, Addrs: a.Addrs, CreatedAt: a.CreatedAt}
	if n != nil {
		out.Network, out.VNI, out.Internal = n.Spec.Name, n.VNI, n.Spec.Internal
		if len(n.Pools) > 0 {
			out.Gateway = n.Pools[0].Gateway
		}
	}
	return out
}

// user is something that keeps a network from being removed.
type user struct{ Kind, ID, name string }

func (u user) String() string { return u.Kind + " " + u.name }

// Users are up to most of those who use a network: services, then tasks that
// have not ended, then containers.
func Users(v *state.View, n *state.Network, most int) (found []user) {
	services := v.ServicesOfNetwork(n.ID)
	if n.Spec.Ingress {
		services = v.ServicesPublished()
	}
	for s := range services {
		if found = append(found, user{"service", s.ID, s.Spec.Name}); len(found) == most {
			return found
		}
	}
	for t := range v.TasksOfNetwork(n.ID) {
		if found = append(found, user{"task", t.ID, TaskName(v, t)}); len(found) == most {
			return found
		}
	}
	for a := range v.AttachmentsOfNetwork(n.ID) {
		if found = append(found, user{"container", a.ID, a.Name + " on " + HostnameOf(v, a.NodeID)}); len(found) == most {
			return found
		}
	}
	return found
}
