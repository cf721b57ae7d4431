package image

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/singleflight"

	"shoal/api/stackspec"
	"shoal/core/noderpc"
	"shoal/internal/docker/pin"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// lookupTime is what a manager, and then a registry, gets to respond about a name. Deploys and tasks wait for them.
	lookupTime = 2 * time.Second
	// recheckEvery is how often the leader looks for new versions of loaded images, and for records that nothing uses.
	recheckEvery = 10 * time.Minute
)

// Loaded finds the images that users have loaded or built on managers, and owns state.LoadedImage.
// Workers are not asked: one of them could then decide what all other nodes run.
type Loaded struct {
	Store controller.Store
	// Open asks the engine of a node for GET path.
	Open func(ctx context.Context, nodeID, path string) (io.ReadCloser, error)
	// InRegistry reports whether a registry has a NAME@DIGEST.
	InRegistry func(ctx context.Context, ref, auth string) bool

	refreshes singleflight.Group
}

// inspection is what an engine says about an image.
type inspection struct {
	ID                    string
	Created               string
	RepoTags, RepoDigests []string
}

// Find returns the loaded image of a name, or nil if the name stands for what its registry has.
// If the managers have several, it returns the newest.
func (l *Loaded) Find(ctx context.Context, name string, inRegistry func(ref string) bool) *state.LoadedImage {
	v := l.Store.View()
	name = pin.HubTag(name)
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil || !v.HasLevel(state.ImagesLevel) {
		return nil
	}
	managers := reachableManagers(v)
	replies := noderpc.Each(ctx, noderpc.Fanout[string]{Nodes: managers, Timeout: lookupTime}, func(ctx context.Context, nodeID string) (inspection, error) {
		return l.inspect(ctx, nodeID, name)
	})
	recorded := v.LoadedImage(name)
	var found *state.LoadedImage
	var newest time.Time
	for i, r := range replies {
		if r.Err != nil || pin.IsCopy(r.Value.RepoTags) {
			continue
		}
		isLoaded, verify := pin.Origin(named, r.Value.ID, r.Value.RepoDigests)
		if verify != "" {
			isLoaded = !inRegistry(verify)
		}
		created, _ := time.Parse(time.RFC3339, r.Value.Created) // a reproducible build has none
		switch {
		case isLoaded && (found == nil || created.After(newest)):
			found = &state.LoadedImage{Name: name, ID: r.Value.ID, NodeID: managers[i]}
			newest = created
		case !isLoaded && recorded != nil && recorded.NodeID == managers[i]:
			recorded = nil // a user has pulled the public image in its place
		}
	}
	if found == nil && recorded != nil && userOf(v, name) != nil {
		return recorded // other nodes may have copies
	}
	return found
}

func reachableManagers(v *state.View) (ids []string) {
	for n := range v.Nodes() {
		if n.Spec.Role == swarm.NodeRoleManager && n.Status.State != swarm.NodeStateDown {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (l *Loaded) inspect(ctx context.Context, nodeID, name string) (found inspection, _ error) {
	body, err := l.Open(ctx, nodeID, "/images/"+name+"/json")
	if err != nil {
		return found, err
	}
	err = json.NewDecoder(io.LimitReader(body, maxInspectBytes)).Decode(&found)
	return found, errors.Join(err, body.Close())
}

// Refresh records the loaded image of a NAME:TAG that revisions use, and returns its ID, or "". It needs the leader.
func (l *Loaded) Refresh(ctx context.Context, name string) (string, error) {
	id, err, _ := l.refreshes.Do(name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTime+2*lookupTime) // other callers share the result
		defer cancel()
		return l.refresh(ctx, name)
	})
	text, _ := id.(string)
	return text, err
}

func (l *Loaded) refresh(ctx context.Context, name string) (id string, _ error) {
	v := l.Store.View()
	var found *state.LoadedImage
	if user := userOf(v, name); user != nil {
		auth := v.RegistryAuth(user.Spec.Labels[stackspec.Label], name, authFor(user, name))
		found = l.Find(ctx, name, func(ref string) bool {
			ctx, cancel := context.WithTimeout(ctx, lookupTime)
			defer cancel()
			return l.InRegistry(ctx, ref, auth)
		})
	}
	id = query.Deref(found).ID
	if len(planLoaded(v, name, found)) == 0 {
		return id, nil
	}
	return id, l.Store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planLoaded(v, name, found), nil })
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
// manager does not make the nodes pull a public one.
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

// userOf returns a revision that has a NAME:TAG without a digest, or nil.
func userOf(v *state.View, name string) *state.Revision {
	for r := range v.AllRevisions() {
		if slices.Contains(hubTagsOf(r), name) {
			return r
		}
	}
	return nil
}

// authFor returns the credentials that a revision has for one of its images.
func authFor(r *state.Revision, name string) string {
	for _, image := range Required(r) {
		if pin.HubTag(image.Image) == name {
			return image.Auth
		}
	}
	return ""
}

// usesImage reports whether a revision, which may be nil, runs a built or loaded image.
func usesImage(v *state.View, r *state.Revision, imageID string) bool {
	if r != nil && query.Deref(r.Run).ImageID == imageID {
		return true
	}
	return slices.ContainsFunc(hubTagsOf(r), func(name string) bool { return query.Deref(v.LoadedImage(name)).ID == imageID })
}
