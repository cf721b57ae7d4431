package rbac

import (
	"slices"
	"sync"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// redactor returns copies of objects without the values that a caller may not see.
type redactor struct {
	v            *state.View
	isOnlyViewed func(state.Object) bool
	// copies maps each object to its copy, because queries compare objects by address.
	copies sync.Map
}

// hasSpec reports whether an object has fields that the package sensitive hides.
func hasSpec(object state.Object) bool {
	switch object.(type) {
	case *state.Service, *state.Revision, *state.Stack, *state.StackRevision, *state.KeptInputs, *state.ReleaseContent,
		*state.Network, *state.Secret, *state.Config,
		*state.VolumeClaim, *state.PersistentVolume, *state.VolumeSnapshot, *state.VolumeOperation:
		return true
	}
	return false
}

func (r *redactor) show(object state.Object) state.Object {
	switch object.(type) {
	case *state.VolumeClass, *state.PersistentVolume: // their options may hold an admin's passwords
	case *state.Clone, *state.Rehearsal: // they hold requests
	default:
		if !hasSpec(object) || !r.isOnlyViewed(object) {
			return object
		}
	}
	known, ok := r.copies.Load(object)
	if !ok {
		known, _ = r.copies.LoadOrStore(object, r.redact(object))
	}
	return known.(state.Object) //nolint:forcetypeassert // nothing else is stored
}

// redact marks the earlier values that differ from the current ones. Rollout progress depends on that difference.
func (r *redactor) redact(object state.Object) state.Object {
	switch o := object.(type) {
	case *state.Clone:
		c := *o
		c.Pending = nil
		c.Login = ""
		return &c
	case *state.Rehearsal:
		c := *o
		c.Request = nil
		c.Rights = nil
		return &c
	case *state.Service:
		c := *o
		c.PreviousSpec = nil
		c = sensitive.Hide(c)
		if o.PreviousSpec != nil {
			c.PreviousSpec = sensitive.Apply(o.PreviousSpec, sensitive.ComparedWith(o.Spec, sensitive.SinceChanged))
		}
		return &c
	case *state.Revision:
		if current := currentRevision(r.v, o.ServiceID); current != nil && current != o {
			return sensitive.Apply(o, sensitive.ComparedWith(current, sensitive.SinceChanged))
		}
	case *state.StackRevision:
		return r.stackRevision(o)
	case *state.ReleaseContent: // viewers can read no other part of it
		c := sensitive.Hide(o)
		c.Content.Notes = ""
		return c
	case *state.VolumeClass:
		c := sensitive.Hide(o)
		c.Spec.MountOptions = slices.Repeat([]string{sensitive.Hidden}, len(c.Spec.MountOptions))
		return c
	case *state.PersistentVolume:
		if !r.isOnlyViewed(o) {
			c := *o
			c.Location = sensitive.Hide(o.Location)
			return &c
		}
	}
	return sensitive.Hide(object)
}

func (r *redactor) stackRevision(o *state.StackRevision) *state.StackRevision {
	c := *o
	c.Spec.Services = nil
	c = sensitive.Hide(c)
	for _, s := range o.Spec.Services {
		var current stackspec.Service
		if live := r.v.ServiceByName(s.Name); live != nil {
			current = api.ServiceSpec{ServiceSpec: live.Spec, Run: r.v.RunOf(live), Settings: live.Settings()}
		}
		c.Spec.Services = append(c.Spec.Services, sensitive.Apply(s, sensitive.ComparedWith(current, sensitive.SinceChanged)))
	}
	return &c
}

func currentRevision(v *state.View, serviceID string) *state.Revision {
	return v.Revision(serviceID, query.Deref(v.Service(serviceID)).Revision)
}

// CheckNotRedacted refuses changes that would store the placeholders of a redacted spec in place of its values.
// An object that has one already can still be scaled, repaired and removed.
func CheckNotRedacted(v *state.View, changes []state.Change) error {
	for _, c := range changes {
		object := c.Object()
		if object == nil || !hasSpec(object) {
			continue
		}
		field := sensitive.Placeholder(object)
		if field == "" {
			continue
		}
		stored := v.Object(object.Kind(), object.Key())
		if revision, isRevision := object.(*state.Revision); isRevision {
			stored = currentRevision(v, revision.ServiceID)
		}
		if sensitive.Placeholder(stored) == "" {
			return apierr.Invalid("%s has the placeholder %s, as in a plan or the output of a viewer: "+
				"put its real value there, or export it again as a deployer", field, sensitive.Hidden)
		}
	}
	return nil
}
