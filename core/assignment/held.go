package assignment

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
)

// Held is what a worker was running when it started. A restored cluster adopts the tasks that its backup lacks.
type Held struct {
	Tasks []HeldTask `json:"tasks,omitempty"` // all that are not meant to stop
	// Writers has one entry for each service that has written to a volume on the node, also if it has no task any more.
	Writers []Writer `json:"writers,omitempty"`
}

// Writer is the version of a service that a node has last started on a volume. A restored cluster keeps its images.
type Writer struct {
	ServiceName string    `json:"serviceName"`
	Revision    uint64    `json:"revision"`
	StartedAt   time.Time `json:"startedAt"`
	Images      Images    `json:"images"`
}

// Images are those of a revision, with what its spec says about them.
type Images struct {
	Main      string            `json:"main"`
	ID        string            `json:"id,omitempty"` // of Main, if that was built
	Platforms []swarm.Platform  `json:"platforms,omitempty"`
	Labels    map[string]string `json:"labels,omitempty"` // those of ImageLabels
	Others    map[string]string `json:"others,omitempty"` // of the init containers and sidecars, by name
}

// ImageLabels are the labels of a service that say where its image comes from.
func ImageLabels() []string {
	return []string{stackspec.ImageLabel, imagespec.InputsLabel, imagespec.BasesLabel}
}

// Images returns those of the spec's containers.
func (s *Spec) Images() Images {
	images := Images{Labels: map[string]string{}, Others: map[string]string{}}
	if c := s.Task.ContainerSpec; c != nil {
		images.Main = c.Image
	}
	if p := s.Task.Placement; p != nil {
		images.Platforms = p.Platforms
	}
	for _, key := range ImageLabels() {
		if value := s.ServiceLabels[key]; value != "" {
			images.Labels[key] = value
		}
	}
	if s.Run == nil {
		return images
	}
	images.ID = s.Run.ImageID
	for _, c := range slices.Concat(s.Run.InitContainers, s.Run.Sidecars) {
		images.Others[c.Name] = c.Spec.Image
	}
	return images
}

// HeldTask is a task with the worker's own status.
type HeldTask struct {
	Task
	SpecSum string `json:"specSum,omitempty"` // see Spec.Sum
	// Inactive is that of its Endpoint.
	Inactive bool `json:"inactive,omitempty"`
}

// Sum is equal for specs that create the same containers. It is "" for nil.
func (s *Spec) Sum() string {
	if s == nil {
		return ""
	}
	text, _ := json.Marshal(Spec{Task: s.Task, Run: s.Run, HostPorts: s.HostPorts}) // a spec has come as JSON, or goes as such
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}
