// Package api holds the HTTP handlers of the routes that read or change the cluster
// state. A handler decodes the request, calls manager/plan/validate and then
// manager/plan/query, control, explain or deploy, and encodes the result.
//
// Handlers run on the leader. Finding the leader, the version prefix of paths
// and every call that is not about the cluster are the business of whoever
// mounts the Routes.
package api

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/imagespec"
	"shoal/api/notify"
	"shoal/api/route"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/manager/controller"
	"shoal/manager/controller/clone"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/login"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/control"
	"shoal/manager/plan/events"
	"shoal/manager/plan/query"
	"shoal/manager/remote/image"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// Store is what the API needs of the replicated state.
type Store interface {
	Changed() <-chan struct{}
	View() *state.View
	Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error
}

// Config is what an API needs. Zero values take the default named.
type Config struct {
	Store Store // required
	// Linearizable returns a view that holds every write acknowledged before
	// the call. Store.View, if nil.
	Linearizable func(context.Context) (*state.View, error)
	// Usage returns the measurements of a node. If nil, a clone is not checked for memory.
	Usage clone.UsageFunc
	// Peers returns the members of the consensus; nil: none are known.
	Peers func() []query.Peer
	// AwaitPeers waits until a new leader knows which of them are reachable. Optional.
	AwaitPeers func(context.Context)
	// RoleWaits says why a node does not have the role yet that it should have;
	// nil or empty: nothing is known to keep it.
	RoleWaits func(nodeID string) string
	// CheckLevel fails with a precondition error if a node is too old to be a manager. Optional.
	CheckLevel func(ctx context.Context, nodeID string) error
	// Tokens returns the join tokens as text. Required for GET /swarm.
	Tokens func(*state.View) (worker, manager string)
	// RotateTokens returns a copy of the cluster with new join tokens for roles.
	// It is pure: plans call it. nil: rotation is refused.
	RotateTokens func(c *state.Cluster, roles ...swarm.NodeRole) (*state.Cluster, error)
	// LateToken returns a join token for a role that expires after a time. nil:
	// there are none.
	LateToken func(c *state.Cluster, role string, life time.Duration) (string, error)
	// Reconfigure makes another root for the cluster, takes the one in the
	// configuration, or other CAs outside, and returns what carries it out, which
	// is pure; that is nil if all stays. nil: nothing of it can be changed.
	Reconfigure func(context.Context, *state.Cluster, swarm.CAConfig) (begin func(*state.Cluster) (*state.Cluster, error), err error)
	// NewUnlockKey makes a key to lock managers with, and UnlockKeyText is one as
	// users see it. nil: managers cannot be locked.
	NewUnlockKey  func() []byte
	UnlockKeyText func([]byte) string
	// NodeRemoved returns what becomes of the cluster when a node is removed from
	// it. It is pure: plans call it. nil: nothing.
	NodeRemoved func(*state.Cluster) *state.Cluster
	// FailureLogs returns the output of the task that failed a stack's deploy. Optional.
	FailureLogs func(*stackspec.Stack) *stackspec.TaskLogs
	// Tail reads the output of a task. Optional.
	Tail controller.Tail
	// Problems returns those that the holder of rights may see. Optional.
	Problems func(*access.Rights) []api.Problem
	// TestDestination sends a test notification. Optional.
	TestDestination func(context.Context, notify.Spec) error
	// GitContacts records the requests of the tasks of Git sources. Optional.
	GitContacts *gitsource.Contacts
	// RenewOneOff extends the lease of a one-off task. Optional.
	RenewOneOff func(serviceID string)
	// Witness asks the node that has a task's container for what that has said
	// last. It answers within a few seconds, whatever the node does. nil: nobody
	// is asked.
	Witness func(ctx context.Context, t *state.Task) api.Testimony
	// Failures returns the objects that controllers cannot reconcile. Optional.
	Failures func() []controller.Failure
	// Distribution asks the registry of an image what it has, with an
	// X-Registry-Auth value or none; nil: no registry is asked.
	Distribution func(ctx context.Context, image, auth string) (registry.DistributionInspect, error)
	// RegistryLogin returns errdefs.ErrUnauthenticated if a registry rejects credentials. Optional, but it needs Distribution.
	RegistryLogin func(ctx context.Context, credentials registry.AuthConfig) error
	// CheckLogins has the registries check the stored logins, and records the results. Optional.
	CheckLogins func(context.Context) error
	// ImageTags asks registries about the tags of the services in a view. Optional.
	ImageTags func(ctx context.Context, v *state.View, stacks []string) []imagespec.Tag
	// HostNetworks returns the networks that new subnets should avoid, within a
	// few seconds; nil: there are none.
	HostNetworks func(context.Context) []allocator.HostNetwork
	// Nodes takes a node ID as the host of a URL. Optional.
	Nodes http.RoundTripper
	// Images asks a node for its images. Optional.
	Images image.InventoryFunc
	// VolumeUsage returns samples of used bytes. Optional.
	VolumeUsage query.Usage
	// RefreshVolumes asks the nodes for these volumes, within a few seconds. Optional.
	RefreshVolumes func(ctx context.Context, names []string)
	// VolumeOperations plans operations on volumes and knows their progress. nil: one that runs nothing.
	VolumeOperations *operation.Controller
	// Disks calls CSI drivers. Optional.
	Disks Disks
	// Autoscaling returns the last evaluation of a service's policy. Optional.
	Autoscaling func(serviceID string) autoscale.Observation
	// Record adds a read of secret data to the audit log. Optional.
	Record func(ctx context.Context, what string) error
	// SignUser issues the certificate of a credential, and returns its expiry. Optional.
	SignUser func(ctx context.Context, credentialID string, csr []byte) ([]byte, time.Time, error)

	Log        *slog.Logger          // slog.Default()
	Registerer prometheus.Registerer // no metrics
}

// API serves the routes; see Routes, Run and Events.
type API struct {
	config  Config
	log     *slog.Logger
	metrics *metrics
	cache   cache
	feed    *events.Feed
	issuers login.Issuers
}

// New returns an API. It starts nothing: Run does.
func New(c Config) (*API, error) {
	if c.Store == nil {
		return nil, errors.New("api: no store")
	}
	if c.Linearizable == nil {
		c.Linearizable = func(context.Context) (*state.View, error) { return c.Store.View(), nil }
	}
	if c.RoleWaits == nil {
		c.RoleWaits = func(string) string { return "" }
	}
	if c.HostNetworks == nil {
		c.HostNetworks = func(context.Context) []allocator.HostNetwork { return nil }
	}
	if c.VolumeUsage == nil {
		c.VolumeUsage = func(string) (int64, bool) { return 0, false }
	}
	if c.RefreshVolumes == nil {
		c.RefreshVolumes = func(context.Context, []string) {}
	}
	if c.Peers == nil {
		c.Peers = func() []query.Peer { return nil }
	}
	if c.Tokens == nil {
		c.Tokens = func(*state.View) (string, string) { return "", "" }
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	m, err := newMetrics(c.Registerer)
	if err != nil {
		return nil, err
	}
	if c.VolumeOperations == nil {
		if c.VolumeOperations, err = operation.New(operation.Config{Store: c.Store, Used: c.VolumeUsage}); err != nil {
			return nil, err
		}
	}
	return &API{config: c, log: c.Log, metrics: m, feed: events.NewFeed(c.Store)}, nil
}

// Run turns changes of the state into events until ctx ends.
func (a *API) Run(ctx context.Context) error { return a.feed.Run(ctx) }

// Events calls emit with the events that the parameters of GET /events select.
func (a *API) Events(ctx context.Context, params url.Values, emit func(any) error) error {
	return a.feed.Events(ctx, params, emit)
}

// Route is one call of the API.
type Route struct {
	Method  string
	Pattern string // of http.ServeMux, without method and version prefix
	Handler http.Handler
	Write   bool // changes the state
}

// Routes lists every call that the API answers.
func (a *API) Routes() []Route {
	var routes []Route
	byPattern := map[string]route.Route{}
	for _, rt := range route.For(route.Leader) {
		byPattern[rt.Pattern] = rt
	}
	add := func(method, pattern string, h handler) {
		h = a.withinScope(byPattern[method+" "+pattern], h)
		routes = append(routes, Route{
			Method: method, Pattern: pattern, Handler: a.handle(method+" "+pattern, h),
			Write: method != http.MethodGet,
		})
	}
	add("GET", "/swarm", a.withView(a.inspectSwarm))
	add("POST", "/swarm/update", withBody(a.updateSwarm))
	add("GET", "/swarm/unlockkey", a.withView(a.unlockKey))

	a.addNodeRoutes(add)

	add("GET", "/services", a.withView(a.listServices))
	add("POST", "/services/create", withBody(a.createService))
	add("GET", "/services/{id}", a.withView(a.inspectService))
	add("POST", "/services/{id}/update", withBody(a.updateService))
	add("DELETE", "/services/{id}", a.changer(control.PlanServiceRemoval))

	add("GET", "/tasks", a.withView(a.listTasks))
	add("GET", "/tasks/{id}", inspector(a, query.FindTask, showTask))
	add("GET", "/shoal/v1/overview", reader(a, a.overview))

	add("GET", "/networks", a.withView(a.listNetworks))
	add("POST", "/networks/create", withBody(a.createNetwork))
	add("POST", "/networks/prune", a.pruneNetworks)
	add("GET", "/networks/{id}", a.withView(a.inspectNetwork))
	add("DELETE", "/networks/{id}", a.removeNetwork)

	add("GET", api.AttachmentPath, a.withView(a.listAttachments))
	add("POST", api.AttachmentPath, withBody(a.attach))
	add("DELETE", api.AttachmentPath+"/{id}", a.detach)

	a.addValueRoutes(add)
	a.addVolumeRoutes(add)
	a.addAutoscaleRoutes(add)
	a.addVolumeOperationRoutes(add)
	a.addJobRoutes(add)
	a.addStackRoutes(add)
	a.addMissingImageRoutes(add)
	a.addReleaseRoutes(add)
	a.addTokenRoutes(add)
	a.addNotifyRoutes(add)
	a.addQuotaRoutes(add)
	a.addRegistryRoutes(add)
	a.addLoginRoutes(add)
	a.addGitRoutes(add)

	add("GET", "/shoal/v1/join-token/{role}", a.withView(a.lateToken))
	add("GET", "/shoal/v1/audit", a.withView(a.listAudits))
	add("GET", timeline.Path, reader(a, listHistory))
	add("GET", "/shoal/v1/why/{id}", reader(a, a.why))
	add("GET", "/shoal/v1/why/{id}/connection", reader(a, whyConnection))
	add("GET", "/shoal/v1/routes", reader(a, a.listRoutes))
	add("POST", "/shoal/v1/routes/{id}/maintenance", withBody(a.startHostMaintenance))
	add("DELETE", "/shoal/v1/routes/{id}/maintenance", a.endHostMaintenance)
	add("GET", "/shoal/v1/route-settings", reader(a, routeSettings))
	add("POST", "/shoal/v1/route-settings", withBody(a.updateRouteSettings))
	add("POST", "/shoal/v1/route-settings/plan", withBody(a.planRouteSettings))
	add("GET", "/shoal/v1/services/{id}/revisions", inspector(a, query.FindService, query.RevisionsOf))
	add("POST", "/shoal/v1/services/{id}/check-update", withBody(a.checkServiceUpdate))
	add("POST", "/shoal/v1/services/{id}/rollback", a.rollBackService)
	add("POST", "/shoal/v1/services/{id}/run", withBody(a.createOneOff))
	add("POST", "/shoal/v1/services/{id}/heartbeat", withBody(a.renewOneOff))
	add("POST", "/shoal/v1/services/{id}/pause", a.steer(control.Pause))
	add("POST", "/shoal/v1/services/{id}/resume", a.steer(control.Resume))
	add("POST", "/shoal/v1/services/{id}/abort", a.steer(control.Abort))
	add("POST", "/shoal/v1/services/{id}/promote", a.promoteService)
	add("GET", "/shoal/v1/rebalance", a.withView(a.adviseRebalance))
	add("POST", "/shoal/v1/services/{id}/rebalance", a.withView(a.rebalanceService))
	return routes
}
