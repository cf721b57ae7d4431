package image

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/core/noderpc"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// search looks for the loaded image of one name. Managers and the recorded node decide what the name stands for.
// Another worker does only if nobody else has the name: it could otherwise replace a public image on all nodes.
type search struct {
	view    *state.View
	name    string // as NAME:TAG; empty if it cannot be that of a loaded image
	open    func(ctx context.Context, nodeID, path string) (io.ReadCloser, error)
	lookUp  func(ref string) error
	lookups map[string]error // by reference
	pulled  []string         // the IDs of the images with this name that came from the registry
}

// inspection is what an engine says about an image.
type inspection struct {
	ID                    string
	Created               string
	RepoTags, RepoDigests []string

	nodeID  string
	isLocal bool   // see pin.Origin
	verify  string // see pin.Origin
}

func (l *Loaded) newSearch(name string, lookUp func(ref string) error) *search {
	return &search{view: l.Store.View(), name: pin.HubTag(name), open: l.Open, lookUp: lookUp, lookups: map[string]error{}}
}

// run returns the image that the name stands for, or else the loaded images that workers have under it.
func (s *search) run(ctx context.Context) (found *state.LoadedImage, onWorkers []*state.LoadedImage) {
	if s.name == "" || !s.view.HasLevel(state.ImagesLevel) {
		return nil, nil
	}
	recorded := s.view.LoadedImage(s.name)
	var trusted, workers []string
	for n := range s.view.Nodes() {
		switch {
		case n.Status.State == swarm.NodeStateDown:
		case n.Spec.Role == swarm.NodeRoleManager || n.ID == query.Deref(recorded).NodeID:
			trusted = append(trusted, n.ID)
		default:
			workers = append(workers, n.ID)
		}
	}
	if found := s.newest(s.inspectAll(ctx, trusted), recorded); found != nil {
		return found, nil
	}
	return nil, s.loadedOf(s.inspectAll(ctx, workers))
}

// newest returns the newest loaded image of the managers, or else the recorded node's.
func (s *search) newest(images []inspection, recorded *state.LoadedImage) (found *state.LoadedImage) {
	var newest time.Time
	var onWorker *state.LoadedImage
	for _, image := range images {
		isLoaded := image.isLocal || image.verify != "" && s.ask(image.verify) != nil
		created, _ := time.Parse(time.RFC3339, image.Created) // a reproducible build has none
		switch {
		case !isLoaded:
			s.pulled = append(s.pulled, image.ID)
			if image.nodeID == query.Deref(recorded).NodeID {
				recorded = nil // a user has pulled the public image in its place
			}
		case s.view.Node(image.nodeID).Spec.Role != swarm.NodeRoleManager:
			onWorker = s.record(image)
		case found == nil || created.After(newest):
			found = s.record(image)
			newest = created
		}
	}
	found = cmp.Or(found, onWorker)
	if found == nil && recorded != nil && isUsed(s.view, s.name) {
		return recorded // other nodes may have copies
	}
	return found
}

// loadedOf returns the images that are certain not to come from the registry. In an outage, that excludes
// all of the containerd image store.
func (s *search) loadedOf(images []inspection) (loaded []*state.LoadedImage) {
	hasResponded := true
	for _, image := range images {
		var err error
		if image.verify != "" && hasResponded {
			err = s.ask(image.verify)
			hasResponded = err == nil || isAbsent(err)
		}
		if image.isLocal || isAbsent(err) {
			loaded = append(loaded, s.record(image))
		} else {
			s.pulled = append(s.pulled, image.ID)
		}
	}
	return slices.DeleteFunc(loaded, func(image *state.LoadedImage) bool { return slices.Contains(s.pulled, image.ID) })
}

// chooseAmong returns the image of some workers if the name can mean nothing else. Otherwise it says why no other
// node may run that name, unless they already do.
func (s *search) chooseAmong(images []*state.LoadedImage) (_ *state.LoadedImage, refusal string) {
	first := images[0]
	var reason string
	if other := slices.IndexFunc(images, func(image *state.LoadedImage) bool { return image.ID != first.ID }); other >= 0 {
		reason = "node " + query.NodeName(s.view, images[other].NodeID) + " has another of that name"
	} else if err := s.ask(s.name); err == nil || len(s.pulled) > 0 {
		reason = "Docker Hub has another of that name"
	} else if !isAbsent(err) {
		reason = "Docker Hub, which may have another of that name, does not respond"
	} else {
		return first, ""
	}
	if s.hasRunElsewhere(images) {
		return nil, ""
	}
	return nil, fmt.Sprintf("load image %s on a manager to run it on all nodes: it was loaded on worker %s, and %s",
		s.name, query.NodeName(s.view, first.NodeID), reason)
}

// hasRunElsewhere reports whether a service has run the name on a node that has none of the images.
func (s *search) hasRunElsewhere(images []*state.LoadedImage) bool {
	for r := range s.view.AllRevisions() {
		if !slices.Contains(hubTagsOf(r), s.name) {
			continue
		}
		for t := range s.view.TasksOfService(r.ServiceID) {
			isOnHolder := slices.ContainsFunc(images, func(image *state.LoadedImage) bool { return image.NodeID == t.NodeID })
			if t.Revision == r.Number && t.Status.ContainerID != "" && !isOnHolder {
				return true
			}
		}
	}
	return false
}

func (s *search) record(image inspection) *state.LoadedImage {
	return &state.LoadedImage{Name: s.name, ID: image.ID, NodeID: image.nodeID}
}

// ask looks a reference up once.
func (s *search) ask(ref string) error {
	if _, isKnown := s.lookups[ref]; !isKnown {
		s.lookups[ref] = s.lookUp(ref)
	}
	return s.lookups[ref]
}

// isAbsent reports whether a lookup has failed because the registry has no such image.
func isAbsent(err error) bool {
	if failure, isResolved := errors.AsType[*imagespec.Failure](err); isResolved {
		return slices.Contains([]imagespec.FailureKind{imagespec.NoImage, imagespec.Denied, imagespec.RefusedLogin}, failure.Kind)
	}
	return pin.IsAbsent(err)
}

// inspectAll returns the images that some nodes have under the name, without copies.
func (s *search) inspectAll(ctx context.Context, nodes []string) (images []inspection) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for _, r := range noderpc.Each(ctx, noderpc.Fanout[string]{Nodes: nodes}, s.inspect) {
		if r.Err == nil && !pin.IsCopy(r.Value.RepoTags) {
			images = append(images, r.Value)
		}
	}
	return images
}

func (s *search) inspect(ctx context.Context, nodeID string) (found inspection, _ error) {
	named, err := reference.ParseNormalizedNamed(s.name)
	if err != nil {
		return found, err
	}
	err = s.read(ctx, nodeID, "/images/"+s.name+"/json", &found)
	found.nodeID = nodeID
	found.isLocal, found.verify = pin.Origin(named, found.ID, found.RepoDigests)
	return found, err
}

// read decodes the response of a node's engine to GET path.
func (s *search) read(ctx context.Context, nodeID, path string, into any) error {
	body, err := s.open(ctx, nodeID, path)
	if err != nil {
		return err
	}
	err = json.NewDecoder(io.LimitReader(body, maxInspectBytes)).Decode(into)
	return errors.Join(err, body.Close())
}
