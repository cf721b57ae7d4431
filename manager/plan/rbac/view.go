package rbac

import (
	"iter"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// View returns the state as the holder of rights may read it. nil rights are unrestricted.
func View(v *state.View, rights *access.Rights) *state.View {
	if rights == nil {
		return v
	}
	deployable := scope{v, rights.Deploying()}
	isOnlyViewed := func(o state.Object) bool {
		isOfViewedScope := len(rights.Also) > 0 && !deployable.visible(o)
		return rights.Role == access.Viewer || isOfViewedScope
	}
	scope, redactor := scope{v, *rights}, &redactor{v: v, isOnlyViewed: isOnlyViewed}
	return v.Filtered(func(o state.Object) state.Object {
		if !scope.visible(o) {
			return nil
		}
		return redactor.show(o)
	})
}

type scope struct {
	v      *state.View
	rights access.Rights
}

func (s scope) visible(object state.Object) bool {
	switch object.(type) {
	case *state.Cluster, *state.Node, *state.NodeStorage, *state.VolumeClass:
		return true
	case *state.Attachment:
		return s.rights.Covers("")
	}
	stack, ok := StackOf(s.v, object)
	return ok && s.rights.Covers(stack) || s.shared(object)
}

// shared reports whether services in scope may use an object of another stack, or do.
func (s scope) shared(object state.Object) bool {
	switch o := object.(type) {
	case *state.Network:
		return o.Spec.Ingress || s.rights.Shares(access.Network, o.Spec.Name) || s.anyInScope(s.v.ServicesOfNetwork(o.ID))
	case *state.Secret:
		return s.rights.Shares(access.Secret, o.Spec.Name) || s.anyInScope(s.v.ServicesUsing(o.ID))
	case *state.Config:
		return s.rights.Shares(access.Config, o.Spec.Name) || s.anyInScope(s.v.ServicesUsing(o.ID))
	case *state.VolumeClaim:
		return s.sharedVolume(o.Spec.Name)
	case *state.PersistentVolume:
		return s.sharedVolume(o.Name)
	}
	return false
}

func (s scope) sharedVolume(name string) bool {
	return s.rights.Shares(access.Volume, name) || s.anyInScope(s.v.ServicesMounting(name))
}

func (s scope) anyInScope(services iter.Seq[*state.Service]) bool {
	for service := range services {
		if s.rights.Covers(service.Spec.Labels[stackspec.Label]) {
			return true
		}
	}
	return false
}
