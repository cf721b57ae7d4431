package state

import (
	"iter"
	"net/netip"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/netpolicy"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/internal/text/constraint"
)

// KindService is the kind of Service.
const KindService Kind = "service"

// Service is what the user asked for. Spec is that of Revision, except for the
// replica count under an autoscaling policy.
type Service struct {
	swarm.Service
	Revision         uint64 `json:",omitempty"` // from 1
	PreviousRevision uint64 `json:",omitempty"` // of PreviousSpec; 0: none
	// UpdateResumed is when the update under way was last resumed: slots that had
	// failed before are forgiven. Zero: it never was.
	UpdateResumed time.Time `json:",omitzero"`
	// RegistryAuth is the X-Registry-Auth value that came with Spec. Secret.
	RegistryAuth string `json:",omitempty"`
	// Rebalance is the service's own setting; it stays in updates and rollbacks.
	Rebalance Rebalance `json:",omitempty"`
	// RebalanceAsked is when a user asked for the tasks to be spread anew,
	// whatever the setting is. Zero: that is done, or was never asked.
	RebalanceAsked time.Time `json:",omitzero"`
	// DependsOn are the services that must have come far enough before a task of
	// this one starts, sorted by name; it stays in updates and rollbacks.
	DependsOn []api.Dependency `json:",omitempty"`
	// Autoscale is the setting only. AutoscalePolicy also reads the label.
	Autoscale *autoscale.Policy `json:",omitempty"`
	Scaling   ScalingOverride   `json:",omitzero"`
	// Job is the setting; View.JobPolicy also reads the label.
	Job *jobspec.Policy `json:",omitempty"`
	// StaticAddrs are reserved for the service's task, also while it has none.
	StaticAddrs []netip.Addr `json:",omitempty"`
	// Endpoints and Scheduling are settings.
	Endpoints  []api.Endpoint    `json:",omitempty"`
	Scheduling *schedspec.Policy `json:",omitempty"`
	// PartitionRevision is the revision of new ordinals below the partition; 0: the current one.
	PartitionRevision uint64 `json:",omitempty"`
	// OneOff is set on the temporary job of "shoal run". It has the label of a stack, but is no part of it.
	OneOff *OneOff `json:",omitempty"`
	// CompletedRevision is the last earlier revision whose rolling update completed.
	CompletedRevision uint64 `json:",omitempty"`
	// NetworkPolicy is a setting.
	NetworkPolicy *netpolicy.Policy `json:",omitempty"`
	// Routes is the setting. ActiveRoutes are those of the setting and the labels that admission has accepted.
	Routes       []ingress.Route `json:",omitempty"`
	ActiveRoutes []ingress.Route `json:",omitempty"`
	// Strategy is the setting only. UpdateStrategy also reads the labels.
	Strategy *rollout.Strategy `json:",omitempty"`
	Rollout  *rollout.Status   `json:",omitempty"`
	// RouteOptions are the shared options of the service's stack.
	RouteOptions []ingress.SharedOptions `json:",omitempty"`
	// PreviousRoutes were active before the last update or rollback that replaces tasks.
	PreviousRoutes []ingress.Route `json:",omitempty"`
	// RouteGeneration increases when the routes get a new port. Running tasks confirm it in their status.
	RouteGeneration uint64 `json:",omitempty"`
	// UpdateFailedTask is the ID of the task whose failure led to UpdateStatus, if one did.
	UpdateFailedTask string `json:",omitempty"`
	// Traffic is a setting.
	Traffic api.TrafficPolicy `json:",omitempty"`
	// Stopped means that its stack was stopped: it keeps its spec and its slots, and has no tasks.
	Stopped bool `json:",omitempty"`
	// Trial is nil after a rollback, and until the first update of a service without routes.
	Trial *UpdateTrial `json:",omitempty"`
	// DefaultFailureAction was set by 1.2.0 if no user had chosen the pause in Spec.UpdateConfig. Only the migration reads it.
	DefaultFailureAction bool `json:",omitempty"`
	// LostProtections were set by 1.2.0, and have no effect.
	LostProtections []LostProtection `json:",omitempty"`
	// Supersedes was set by 1.2.0 for a renamed service, and has no effect.
	Supersedes string `json:",omitempty"`
	// AuthPorts are those on which the forward_auth of any route asks it, and for which it has no route itself.
	AuthPorts []uint16 `json:",omitempty"`
	// ImageUpdate is a setting.
	ImageUpdate *api.ImageUpdate `json:",omitempty"`
	// ProjectDirectories are the sources of the bind mounts that its stack's files write as relative paths.
	ProjectDirectories []string `json:",omitempty" level:"6"`
	// ChecksReplicas is false for a service from a release that let the replicas of a database start on separate data.
	ChecksReplicas bool `json:",omitempty" level:"6"`
	// Leaving means that the files of its stack no longer define it. It keeps its routes until the stack has converged, and is then removed.
	Leaving bool `json:",omitempty" level:"6"`
}

// LostProtection is the record of 1.2.0 for a rollback that has let more clients through.
type LostProtection struct {
	Changed, Open string
	Message       string
	Accepted      bool `json:",omitempty"`
}

// OneOff names the replica whose volumes a one-off task uses.
type OneOff struct {
	ServiceID string
	Slot      int    `json:",omitempty"`
	NodeID    string `json:",omitempty"` // of a global service
	// TaskID is the only task that may start. It is empty until the client has attached.
	TaskID string `json:",omitempty"`
	// DrillID is the VolumeOperation of a restore drill. Its task has no client, and uses no replica's volumes.
	DrillID string `json:",omitempty"`
	// Fence is set for an attempt to power a node off. Its task has no client either.
	Fence *VolumeFence `json:",omitempty"`
}

// IsRun reports whether the task is that of "shoal run", which acts as a replica of its service. o may be nil.
func (o *OneOff) IsRun() bool { return o != nil && o.DrillID == "" && o.Fence == nil }

// SharesPolicy reports whether the task counts as one of its service in network policies. A drill has its own. o may be nil.
func (o *OneOff) SharesPolicy() bool { return o != nil && o.DrillID == "" }

// OneOffs yields the temporary jobs of one-off tasks.
func (v *View) OneOffs() iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceOneOff], "")
}

// Kind implements Object.
func (*Service) Kind() Kind { return KindService }

// Key implements Object.
func (s *Service) Key() string { return s.ID }

func (s *Service) meta() *swarm.Meta { return &s.Meta }

// Positions of the indexes in the table.
const (
	byVIP            = 1 // of services
	serviceByNetwork = 2 // of services; "" for those that publish ports
	byPort           = 3 // of services
	serviceByValue   = 4 // of services
	byDependency     = 5 // of services; by the name of what they depend on
	serviceByStack   = 6 // of services
	serviceByVolume  = 7 // of services
	serviceOneOff    = 8 // of services
	serviceByHost    = 9 // of services; "" for all that have routes
)

func serviceKind() kindSpec[*Service] {
	return kindSpec[*Service]{
		lowDisk: refuseCreate,
		name:    func(s *Service) string { return s.Spec.Name },
		indexes: []index[*Service]{
			newIndex(func(s *Service) (string, bool) { return strings.ToLower(s.Spec.Name), true }, nil),
			newMultiIndex(serviceVIPs),
			newMultiIndex(serviceNetworks),
			newMultiIndex(servicePorts),
			newMultiIndex(serviceValues),
			newMultiIndex(serviceDependencies),
			newIndex(func(s *Service) (string, bool) {
				name, ok := stackOf(&s.Spec.Annotations)
				return name, ok && s.OneOff == nil
			}, nil),
			newMultiIndex(serviceVolumes),
			newIndex(func(s *Service) (string, bool) { return "", s.OneOff != nil }, nil),
			newMultiIndex(serviceHosts),
		},
	}
}

// Service returns the service with this id, or nil.
func (v *View) Service(id string) *Service { return tableGet(v.tables.services, id) }

// ServiceByName returns the service with this name, upper and lower case
// being the same, or nil.
func (v *View) ServiceByName(name string) *Service {
	return first(indexEqual(v.tables.services.indexes[byName], strings.ToLower(name)))
}

// Services yields all services by id.
func (v *View) Services() iter.Seq[*Service] { return v.ServicesByPrefix("") }

// ServicesByPrefix yields the services whose id begins with prefix.
func (v *View) ServicesByPrefix(prefix string) iter.Seq[*Service] {
	return tablePrefix(v.tables.services, prefix)
}

// ServicesByNamePrefix yields the services whose name begins with prefix in any case, by name.
func (v *View) ServicesByNamePrefix(prefix string) iter.Seq[*Service] {
	return indexPrefix(v.tables.services.indexes[byName], strings.ToLower(prefix))
}

// ServicesOfNetwork yields the services whose spec names a cluster network.
func (v *View) ServicesOfNetwork(networkID string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByNetwork], networkID)
}

// ServicesPublished yields the services that publish a port on all nodes, or have routes.
func (v *View) ServicesPublished() iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByNetwork], "")
}

// ServicesOfPort yields the services that publish this port, in either mode;
// port is that of the endpoint, so an allocated one counts too.
func (v *View) ServicesOfPort(protocol swarm.PortConfigProtocol, port uint32) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[byPort], PortKey(protocol, port))
}

func serviceVIPs(s *Service, yield func(string)) {
	for _, vip := range s.Endpoint.VirtualIPs {
		addr, _, _ := strings.Cut(vip.Addr, "/")
		yield(addr)
	}
	for _, addr := range s.StaticAddrs {
		yield(addr.String())
	}
}

func serviceNetworks(s *Service, yield func(string)) {
	for _, id := range OverlaysOf(&s.Spec) {
		yield(id)
	}
	if s.OnMesh() {
		yield("")
	}
}

func servicePorts(s *Service, yield func(string)) {
	for _, p := range s.Endpoint.Ports {
		if p.PublishedPort != 0 {
			yield(PortKey(p.Protocol, p.PublishedPort))
		}
	}
}

// ServicesUsing yields the services whose spec names the secret or config with
// this id.
func (v *View) ServicesUsing(valueID string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByValue], valueID)
}

func serviceDependencies(s *Service, yield func(string)) {
	for _, d := range s.DependsOn {
		yield(strings.ToLower(d.Service))
	}
}

// Dependents yields the services that depend on the one with this name, whether
// or not there is one.
func (v *View) Dependents(name string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[byDependency], strings.ToLower(name))
}

// ServicesOfStack yields the services that belong to a stack.
func (v *View) ServicesOfStack(name string) iter.Seq[*Service] {
	return indexEqual(v.tables.services.indexes[serviceByStack], name)
}

// EligibleNodes yields the nodes that are to have a task of a global service or job. Nodes that are down count, as they may return.
func (v *View) EligibleNodes(s *Service) iter.Seq[*Node] {
	var constraints []constraint.Constraint
	if p := s.Spec.TaskTemplate.Placement; p != nil {
		constraints, _ = constraint.Parse(p.Constraints) // validated
	}
	terms := s.Scheduling.RequiredNodes()
	return func(yield func(*Node) bool) {
		for n := range v.Nodes() {
			_, isTainted := s.Scheduling.Untolerated(n.Taints, schedspec.NoSchedule, schedspec.NoExecute)
			isOpen := !isTainted && n.Spec.Availability != swarm.NodeAvailabilityDrain
			if isOpen && constraint.MatchAll(constraints, n.Facts()) && terms.Match(n.Facts()) && !yield(n) {
				return
			}
		}
	}
}

// Settings returns the settings of the service. Those that are not set are nil.
func (s *Service) Settings() api.Settings {
	out := api.Settings{Autoscale: s.Autoscale, DependsOn: s.DependsOn, Job: s.Job, Endpoints: s.Endpoints, Scheduling: s.Scheduling}
	out.NetworkPolicy, out.Routes, out.Strategy = s.NetworkPolicy, s.Routes, s.Strategy
	out.RouteOptions = s.RouteOptions
	out.ImageUpdate = s.ImageUpdate
	if s.Rebalance != "" {
		out.Rebalance = new(string(s.Rebalance))
	}
	if s.Traffic != "" {
		out.Traffic = new(s.Traffic)
	}
	return out
}

// SetSettings applies the settings that are not nil. s must be a copy, because
// stored objects are immutable.
func (s *Service) SetSettings(to api.Settings) {
	if to.Rebalance != nil {
		s.Rebalance = Rebalance(*to.Rebalance)
	}
	if to.Traffic != nil {
		s.Traffic = *to.Traffic
	}
	if to.ImageUpdate != nil {
		s.ImageUpdate = to.ImageUpdate
		if to.ImageUpdate.Mode == "" {
			s.ImageUpdate = nil
		}
	}
	if to.Autoscale != nil {
		if s.Autoscale = to.Autoscale; s.Autoscale.IsZero() {
			s.Autoscale = nil
		}
	}
	if !to.Job.IsZero() {
		s.Job = to.Job
	} else if to.Job != nil {
		s.Job = nil
	}
	if !to.Scheduling.IsZero() {
		s.Scheduling = to.Scheduling
	} else if to.Scheduling != nil {
		s.Scheduling = nil
	}
	if to.NetworkPolicy.Restricts() {
		s.NetworkPolicy = to.NetworkPolicy
	} else if to.NetworkPolicy != nil {
		s.NetworkPolicy = nil
	}
	if !to.Strategy.IsZero() {
		s.Strategy = to.Strategy
	} else if to.Strategy != nil {
		s.Strategy = nil
	}
	if to.Routes != nil {
		s.Routes = append([]ingress.Route(nil), to.Routes...)
	}
	if to.RouteOptions != nil {
		s.RouteOptions = append([]ingress.SharedOptions(nil), to.RouteOptions...)
	}
	if to.Endpoints != nil {
		s.Endpoints = append([]api.Endpoint(nil), to.Endpoints...)
	}
	if to.DependsOn != nil {
		s.DependsOn = append([]api.Dependency(nil), to.DependsOn...) // empty becomes nil
	}
}

// ReplaceSettings is SetSettings for a stack deploy, which also clears the
// settings that its spec omits, except Rebalance.
func (s *Service) ReplaceSettings(to api.Settings) {
	s.DependsOn = nil
	s.Autoscale = nil
	s.Job = nil
	s.Endpoints = nil
	s.Routes = nil
	s.RouteOptions = nil
	s.Strategy = nil
	s.NetworkPolicy = nil
	s.Scheduling = nil
	s.Traffic = ""
	s.ImageUpdate = nil
	s.SetSettings(to)
}

// ActiveRevision returns the number of the revision that has the traffic: the previous one until a rollout is promoted.
func (s *Service) ActiveRevision() uint64 {
	if s.Rollout.Pending() {
		return s.PreviousRevision
	}
	return s.Revision
}

// Revise gives s, a copy, its next revision number, and returns that revision. The number
// is above all stored ones, because a rollback may have left s at an earlier one, and above that of its stack.
func (v *View) Revise(s *Service, run *runspec.Spec, rollbackTo uint64) *Revision {
	defaults := v.DefaultsFor(v.Revision(s.ID, s.Revision), &s.Spec, run)
	if restored := v.Revision(s.ID, rollbackTo); restored != nil { // a default may be what has failed
		defaults = restored.Defaults
	}
	for r := range v.Revisions(s.ID) {
		s.Revision = max(s.Revision, r.Number)
	}
	s.Revision = max(s.Revision, v.LastStackRevision(s.Spec.Labels[stackspec.Label])) + 1
	return &Revision{ServiceID: s.ID, Number: s.Revision, Spec: s.Spec, RegistryAuth: s.RegistryAuth, Run: run, RollbackTo: rollbackTo, Defaults: defaults}
}

// PreviousRevision returns what a rollback of s restores. s must have a PreviousSpec.
func (v *View) PreviousRevision(s *Service) *Revision {
	previous := &Revision{Number: s.PreviousRevision, Spec: *s.PreviousSpec}
	if r := v.Revision(s.ID, s.PreviousRevision); r != nil {
		previous.RegistryAuth, previous.Run = r.RegistryAuth, r.Run
		previous.Routing = r.Routing
	}
	return previous
}
