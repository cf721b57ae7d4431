package api

import (
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/netpolicy"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
)

// ServiceSpec is Docker's service spec with shoal's extensions. Flags, compose
// files, stacks and the service routes all use it. Docker's clients omit the
// extensions, so a service update keeps those that are nil.
type ServiceSpec struct {
	swarm.ServiceSpec
	// Run holds container options. Changing it replaces the tasks.
	Run *runspec.Spec `json:",omitempty"`
	Settings
	// RegistryAuth is an X-Registry-Auth value; "" keeps the stored one. It is
	// secret and never part of a response. Outside a stack, send the header instead.
	RegistryAuth string `json:",omitempty"`
	// Deprecated: DefaultFailureAction has no effect. Leave UpdateConfig.FailureAction empty for the default.
	DefaultFailureAction bool `json:"-"`
}

// Settings control how the managers treat a service. They are not part of a
// revision: changing them replaces no task, and a rollback keeps them. In an
// update, a nil field keeps the current value and an empty one clears it.
type Settings struct {
	// Rebalance is one of the [Rebalance] constants.
	Rebalance *string `json:",omitempty"`
	// DependsOn is sorted by Service. A stack deploy that omits it clears it.
	DependsOn []Dependency `json:",omitzero"`
	// Autoscale must agree with the label [autoscale.Label], if there is one. A
	// stack deploy that omits it clears it.
	Autoscale *autoscale.Policy `json:",omitempty"`
	// Job is the schedule and the options of a job. A stack deploy that omits it clears it.
	Job *jobspec.Policy `json:",omitempty"`
	// Endpoints are further names and ports of the service on its networks. A stack deploy
	// that omits them, or Scheduling, clears them.
	Endpoints  []Endpoint        `json:",omitzero"`
	Scheduling *schedspec.Policy `json:",omitempty"`
	// NetworkPolicy restricts the connections of the tasks. A stack deploy that omits it clears it.
	NetworkPolicy *netpolicy.Policy `json:",omitempty"`
	// Routes apply besides those in labels. A stack deploy that omits them clears them, and a rollback restores them.
	Routes []ingress.Route `json:",omitzero"`
	// RouteOptions are the stack's shared options, which take precedence over the cluster's. They are kept and restored like Routes.
	RouteOptions []ingress.SharedOptions `json:",omitzero"`
	// Strategy selects canary or blue-green updates, as a label can. A stack deploy that omits it clears it.
	Strategy *rollout.Strategy `json:",omitempty"`
	// Traffic keeps connections and requests near the node that receives them. A stack deploy that omits it clears it.
	Traffic *TrafficPolicy `json:",omitempty"`
	// ImageUpdate follows the tag of the image. A stack deploy that omits it clears it.
	ImageUpdate *ImageUpdate `json:",omitempty"`
}

// Dependency is a service that must have come so far before another one starts.
type Dependency struct {
	Service   string `json:"Service"`   // its name in the cluster
	Condition string `json:"Condition"` // see the constants
	// Restart has the dependent's tasks replaced when a deploy updates Service.
	Restart bool `json:",omitempty"`
	// Optional lets the dependent start when there is no such service.
	Optional bool `json:",omitempty"`
}

// How far a dependency must have come: compose's words.
const (
	Started   = "service_started"
	Healthy   = "service_healthy"
	Completed = "service_completed_successfully"
)

// Service is Docker's service with extended specs.
type Service struct {
	swarm.Service
	Spec         ServiceSpec
	PreviousSpec *ServiceSpec `json:",omitempty"`
	// Rollout is the state of the last update, if that was a canary or blue-green update.
	Rollout *rollout.Status `json:",omitempty"`
	// Verdict is about the last update. Lists omit it.
	Verdict *Verdict `json:",omitempty"`
}

// Task is Docker's task with an extended spec.
type Task struct {
	swarm.Task
	Spec TaskSpec
	// NotReady is why a running task fails its readiness probe.
	NotReady string `json:",omitempty"`
	// RoutePort is set while a port of the service's routes has not accepted a connection.
	RoutePort RoutePortState `json:",omitempty"`
	// Warning is what its node has found wrong with a task that runs nevertheless, with the fix.
	Warning string `json:",omitempty"`
}

// RoutePortState is the result of checking the ports of a task's routes. Status.Message has the details.
type RoutePortState string

// The states of a port that is not known to be open.
const (
	RoutePortWaiting  RoutePortState = "waiting"
	RoutePortTimedOut RoutePortState = "timed-out"
)

// TaskSpec is Docker's task spec with the container options of its revision.
type TaskSpec struct {
	swarm.TaskSpec
	Run *runspec.Spec `json:",omitempty"`
}

// UpdateResponse is the response to a pause, resume, abort or rollback.
type UpdateResponse struct {
	UpdateStatus *swarm.UpdateStatus
	// Warning names the files that a rollback mounts as copies, and the routes that it has skipped.
	Warning string `json:",omitempty"`
}

// Revision is a revision of a service as GET /shoal/v1/services/{id}/revisions
// tells it.
type Revision struct {
	Number     uint64
	CreatedAt  time.Time
	Current    bool   `json:",omitempty"`
	Previous   bool   `json:",omitempty"` // where a rollback goes
	RollbackTo uint64 `json:",omitempty"` // the revision that it brought back
	Tasks      int    // of this revision, that are meant to run
	Spec       swarm.ServiceSpec
	Run        *runspec.Spec `json:",omitempty"`
	// Routes are those of [Settings]. They are nil, not empty, if the revision has not recorded them.
	Routes []ingress.Route `json:",omitzero"`
	// StackRevision is the revision of its stack whose deploy created it; 0: none that is still stored.
	StackRevision uint64 `json:",omitempty"`
}

// Revisions is the history of a service, newest first.
type Revisions struct {
	ServiceID, Name string
	Revisions       []Revision
}
