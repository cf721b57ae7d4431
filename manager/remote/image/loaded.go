package image

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// lookupTime is what the managers, the workers and a registry each get to respond about a name. Deploys and tasks wait for them.
	lookupTime = 2 * time.Second
	// refreshTime has room for the lookups of several versions, and for the write.
	refreshTime = 20 * time.Second
	// recheckEvery is how often the leader looks for new versions of loaded images, and for records that nothing uses.
	recheckEvery = 10 * time.Minute
)

// Loaded finds the images that users have loaded or built on nodes, and owns state.LoadedImage.
type Loaded struct {
	Store controller.Store
	// Open asks the engine of a node for GET path.
	Open func(ctx context.Context, nodeID, path string) (io.ReadCloser, error)
	// LookUp fails unless a registry has a reference.
	LookUp func(ctx context.Context, ref, auth string) error

	refreshes singleflight.Group
}

// Holder returns a node that has a loaded image of a name, or "" if the name stands for what its registry has.
func (l *Loaded) Holder(ctx context.Context, name string, lookUp func(ref string) error) (nodeID string) {
	found, onWorkers := l.newSearch(name, lookUp).run(ctx)
	if found == nil && len(onWorkers) > 0 {
		found = onWorkers[0]
	}
	return query.Deref(found).NodeID
}

// Refresh records and returns the loaded image of a NAME:TAG that revisions use. It needs the leader.
func (l *Loaded) Refresh(ctx context.Context, name string) (assignment.LoadedImage, error) {
	result, err, _ := l.refreshes.Do(name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), refreshTime) // other callers share the result
		defer cancel()
		return l.refresh(ctx, name)
	})
	loaded, _ := result.(assignment.LoadedImage)
	return loaded, err
}

// Recall is Refresh for any manager. It fails if the record must change, or if this replica is too far behind to have it.
func (l *Loaded) Recall(ctx context.Context, name string) (assignment.LoadedImage, error) {
	if !isUsed(l.Store.View(), name) {
		return assignment.LoadedImage{}, apierr.Unavailable("this manager knows no service with that image yet")
	}
	return l.Refresh(ctx, name)
}

func (l *Loaded) refresh(ctx context.Context, name string) (loaded assignment.LoadedImage, _ error) {
	v := l.Store.View()
	var found *state.LoadedImage
	if isUsed(v, name) {
		auths := authsFor(v, name)
		s := l.newSearch(name, func(ref string) error { return l.lookUpWithAny(ctx, ref, auths) })
		var onWorkers []*state.LoadedImage
		if found, onWorkers = s.run(ctx); len(onWorkers) > 0 {
			found, loaded.Refusal = s.chooseAmong(onWorkers)
		}
	}
	loaded.ID = query.Deref(found).ID
	if len(planLoaded(v, name, found)) == 0 {
		return loaded, nil
	}
	return loaded, l.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planLoaded(v, name, found), nil })
}

// lookUpWithAny keeps a private image from counting as loaded because one of its services has no valid login.
func (l *Loaded) lookUpWithAny(ctx context.Context, ref string, auths []string) (err error) {
	for _, auth := range auths {
		ctx, cancel := context.WithTimeout(ctx, lookupTime)
		err = l.LookUp(ctx, ref, auth)
		cancel()
		if !isAbsent(err) {
			break
		}
	}
	return err
}

func planLoaded(v *state.View, name string, found *state.LoadedImage) []state.Change {
	switch old := v.LoadedImage(name); {
	case found == nil && old == nil:
		return nil
	case found == nil:
		return []state.Change{state.Delete(state.KindLoadedImage, name)}
	case old != nil && old.ID == found.ID && old.NodeID == found.NodeID:
		return nil
	}
	return []state.Change{state.Put(found)}
}

// Run is a controller. It records a loaded image as soon as a service uses it, so that the loss of its
// node does not make the nodes pull a public one.
func (l *Loaded) Run(ctx context.Context) error {
	var checked map[string]bool
	var seen uint64
	var recheckAt time.Time
	return controller.Loop(ctx, l.Store, controller.Every(time.Second), func(ctx context.Context) (time.Time, error) {
		v := l.Store.View()
		if !v.HasLevel(state.ImagesLevel) {
			return time.Time{}, nil
		}
		var names []string
		if now := time.Now(); !now.Before(recheckAt) {
			checked = map[string]bool{}
			seen = 0
			recheckAt = now.Add(recheckEvery)
			for image := range v.LoadedImages() {
				names = append(names, image.Name)
			}
		}
		for _, s := range changedServices(v, seen) {
			names = append(names, hubTagsOf(v.Revision(s.ID, s.Revision))...)
		}
		seen = v.Index()
		for _, name := range names {
			if checked[name] {
				continue
			}
			checked[name] = true
			if _, err := l.Refresh(ctx, name); err != nil || ctx.Err() != nil {
				return time.Time{}, errors.Join(err, ctx.Err())
			}
		}
		return recheckAt, nil
	})
}

// hubTagsOf returns the names of a revision, which may be nil, that could be those of loaded images.
func hubTagsOf(r *state.Revision) (names []string) {
	if r == nil {
		return nil
	}
	for _, image := range Required(r) {
		if name := pin.HubTag(image.Image); name != "" && image.ImageID == "" {
			names = append(names, name)
		}
	}
	return names
}

// isUsed reports whether a revision has a NAME:TAG without a digest.
func isUsed(v *state.View, name string) bool {
	for r := range v.AllRevisions() {
		if slices.Contains(hubTagsOf(r), name) {
			return true
		}
	}
	return false
}

// authsFor returns the different credentials with which revisions pull a NAME:TAG.
func authsFor(v *state.View, name string) (auths []string) {
	for r := range v.AllRevisions() {
		for _, image := range Required(r) {
			if pin.HubTag(image.Image) == name {
				auths = append(auths, v.RegistryAuth(r.Spec.Labels[stackspec.Label], name, image.Auth))
			}
		}
	}
	return query.Union(auths, nil)
}

// usesImage reports whether a revision, which may be nil, runs a built or loaded image.
func usesImage(v *state.View, r *state.Revision, imageID string) bool {
	if r != nil && query.Deref(r.Run).ImageID == imageID {
		return true
	}
	return slices.ContainsFunc(hubTagsOf(r), func(name string) bool { return query.Deref(v.LoadedImage(name)).ID == imageID })
}
