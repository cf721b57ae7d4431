package api

import (
	"time"

	"shoal/api/notify"
)

// ProblemsPath is where a manager lists the problems of the cluster, also without a leader.
const ProblemsPath = "/shoal/v1/problems"

// Problem is something that needs a person. It is listed until its repair is observed, or its object is removed.
type Problem struct {
	// ID stays the same for as long as the problem lasts.
	ID       string          `json:"id"`
	Kind     notify.Kind     `json:"kind"`
	Severity notify.Severity `json:"severity"`
	Object   ProblemObject   `json:"object"`
	// Stack owns the object; "": it is in no stack.
	Stack string `json:"stack,omitempty"`
	// State is the problem in a word or two, such as "down", and Summary is a sentence that names the object.
	State     string    `json:"state"`
	Summary   string    `json:"summary"`
	Cause     string    `json:"cause,omitempty"`
	Fix       string    `json:"fix,omitempty"`
	StartedAt time.Time `json:"startedAt"`
}

// IsFault is false for a problem that only informs: everything works as it was set up.
func (p Problem) IsFault() bool { return p.Severity != notify.Info }

// ProblemObject is what has a problem.
type ProblemObject struct {
	Type ObjectType `json:"type"`
	// ID is that of a node, a service or a volume. A route has the ID of its service.
	ID   string `json:"id,omitempty"`
	Name string `json:"name"`
}

// ObjectType is the type of a ProblemObject.
type ObjectType string

// The types of objects that can have problems.
const (
	ObjectCluster     ObjectType = "cluster"
	ObjectNode        ObjectType = "node"
	ObjectController  ObjectType = "controller"
	ObjectStack       ObjectType = "stack"
	ObjectService     ObjectType = "service"
	ObjectRoute       ObjectType = "route"
	ObjectVolume      ObjectType = "volume"
	ObjectRepository  ObjectType = "repository"
	ObjectDestination ObjectType = "destination"
	ObjectQuota       ObjectType = "quota"
	ObjectRegistry    ObjectType = "registry"
)
