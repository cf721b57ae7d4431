// Package overview declares the response of GET /shoal/v1/overview. It summarizes nodes,
// services and tasks without their specs, so that it is small enough to be polled.
package overview

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/failure"
	"shoal/api/jobspec"
	"shoal/api/stackspec"
	"shoal/api/usage"
)

// Path is the route of the overview.
const Path = "/shoal/v1/overview"

// MaxTasks is the largest Query.Limit.
const MaxTasks = 1000

// Query narrows an overview to at most one of a service, a stack and a node.
// Without any, the overview has all nodes and services.
type Query struct {
	Service, Stack, Node string
	// Offset and Limit select a page of tasks. Without a Limit, no tasks are listed.
	Offset, Limit int
}

// Overview is the state of the selected objects at one moment.
type Overview struct {
	// Nodes and Services are sorted by name.
	Nodes    []Node    `json:",omitempty"`
	Services []Service `json:",omitempty"`
	// Tasks lists the tasks that are meant to run before the others, each by service and slot.
	Tasks []Task `json:",omitempty"`
	// TotalTasks counts the tasks on all pages. It is 0 without a Limit.
	TotalTasks int `json:",omitempty"`
}

// Node is a node with the totals of its tasks.
type Node struct {
	ID, Name      string
	Addr          string
	Role          swarm.NodeRole
	State         swarm.NodeState
	Availability  swarm.NodeAvailability
	ManagerStatus *api.ManagerStatus `json:",omitempty"`
	// Tasks counts the tasks that hold a reservation, and Running those that are also ready.
	Tasks, Running     int
	Reserved, Capacity usage.Amount
	// Problem is the most serious one of the node.
	Problem *api.Problem `json:",omitempty"`
}

// Service is a service with its progress. Running counts only up-to-date tasks.
type Service struct {
	stackspec.Progress
	Stack       string `json:",omitempty"`
	Image, Mode string
	// Available counts the tasks that are running and ready, of any revision.
	Available   uint64
	UpdateState swarm.UpdateState `json:",omitempty"`
	UpdatedAt   time.Time
	// LastRun is the most recent run of a job that started and has finished.
	LastRun jobspec.Status `json:",omitzero"`
	// Failures summarizes the failure history.
	Failures failure.Summary `json:",omitzero"`
	// Problem is the most serious one of the service and its routes.
	Problem *api.Problem `json:",omitempty"`
}

// Task is a task with the names of its service and node.
type Task struct {
	ID, Service         string
	Slot                int    `json:",omitempty"`
	NodeID, Node        string `json:",omitempty"`
	Revision            uint64
	State, DesiredState swarm.TaskState
	Err                 string `json:",omitempty"`
	UpdatedAt           time.Time
	// NodeDown means that State is only what the node last reported.
	NodeDown bool `json:",omitempty"`
}
