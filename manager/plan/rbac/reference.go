package rbac

import (
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/autoscale"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// CheckReferences refuses routes in a request that use what the holder of rights may not. Unlike Admit, it
// needs no plan, which reads those objects. nil rights are unrestricted.
func CheckReferences(v *state.View, rights *access.Rights, spec stackspec.Spec) error {
	if rights == nil {
		return nil
	}
	a := newAdmission(v, *rights)
	a.defined = &spec
	for _, s := range spec.Services {
		a.subject = "service " + s.Name
		a.rights = rights.For(s.Labels[stackspec.Label])
		for _, r := range a.changedRoutes(asStored(v, s)) {
			a.routeReferences(r)
		}
	}
	return a.err()
}

// asStored returns the service that an update with spec would store, as far as its routes go.
func asStored(v *state.View, spec stackspec.Service) *state.Service {
	s := query.Deref(v.ServiceByName(spec.Name))
	s.Spec = spec.ServiceSpec
	s.SetSettings(spec.Settings)
	return &s
}

// use checks a reference from a service to an object of a stack.
func (a *admission) use(kind access.Kind, name, stack string) {
	if !a.rights.Covers(stack) && !a.rights.Shares(kind, name) {
		a.refuse("%s %s is out of scope and requires the grant %s:%s", kind, name, kind, name)
	}
}

// useValue checks both what the ID and what the name refer to, because stacks and
// releases resolve references by name.
func (a *admission) useValue(kind query.ValueKind, id, name string) {
	found := slices.DeleteFunc([]*query.Value{kind.Get(a.after, id), kind.Named(a.after, name)}, func(x *query.Value) bool { return x == nil })
	for _, x := range found {
		stack, isOfStacks := stackOfLabels(x.Spec.Labels)
		if !isOfStacks {
			a.refuse("%s %s belongs to a Git source", kind, x.Spec.Name)
		}
		if a.rights.Covers(stack) && !a.rights.Shares(access.Kind(kind), x.Spec.Name) {
			a.adminOnly(state.Kind(kind), x.Spec.Name, stack)
		}
		a.use(access.Kind(kind), x.Spec.Name, stack)
	}
	if len(found) == 0 && !a.definesValue(kind, name) {
		a.use(access.Kind(kind), name, stackOfName(a.after, name))
	}
}

func (a *admission) definesValue(kind query.ValueKind, name string) bool {
	defined := query.Deref(a.defined)
	if kind == query.ConfigValue {
		return slices.ContainsFunc(defined.Configs, func(c swarm.ConfigSpec) bool { return c.Name == name })
	}
	return slices.ContainsFunc(defined.Secrets, func(s swarm.SecretSpec) bool { return s.Name == name })
}

func (a *admission) useNetwork(target string) {
	n, _ := query.FindNetwork(a.after, target) // a release may create it later
	switch {
	case target == "none":
	case target == "host":
		a.require(access.HostNamespaces, true, "the host network")
	case target == "bridge":
		a.use(access.Network, target, "")
	case n != nil:
		a.use(access.Network, n.Spec.Name, n.Spec.Labels[stackspec.Label])
		a.require(access.HostNamespaces, n.NodeLocal && !a.rights.Shares(access.Network, n.Spec.Name), "the node-local network "+n.Spec.Name)
	case !slices.ContainsFunc(query.Deref(a.defined).Networks, func(n network.CreateRequest) bool { return n.Name == target }):
		a.use(access.Network, target, stackOfName(a.after, target))
	}
}

var (
	serviceNameTemplate = regexp.MustCompile(`\{\{ *\.Service\.Name *\}\}`)
	// fixedTemplate matches the placeholders whose values a deployer cannot choose.
	fixedTemplate = regexp.MustCompile(`\{\{ *\.(Task\.(Slot|ID)|Service\.ID|Node\.(ID|Hostname)) *\}\}`)
)

func (a *admission) useVolume(service, source string) {
	name := fixedTemplate.ReplaceAllLiteralString(serviceNameTemplate.ReplaceAllLiteralString(source, service), "1")
	switch {
	case strings.Contains(name, "{{"): // it could expand to any name
		a.require(access.HostBinds, true, "the template in the volume name "+source)
		a.use(access.Volume, "*", "")
	case strings.HasPrefix(name, "group:"):
		a.use(access.Volume, name, "")
	default:
		a.use(access.Volume, name, stackOfVolume(a.after, name))
		a.hostVolume(name)
	}
}

// hostVolume checks an engine volume that someone created with driver options, and a tracked host directory.
func (a *admission) hostVolume(name string) {
	for p := range a.before.VolumesNamed(name) {
		hasOptions := !p.Claimed && p.Location.External && p.Location.Traits().Plain
		bound := p.Live() && (hasOptions || p.Location.Driver == volumespec.Host)
		a.require(access.HostBinds, bound && !a.rights.Shares(access.Volume, name), "the volume "+name+", which is a directory of its host,")
	}
}

// autoscaler checks the requests that the leader would send for a policy, which may be nil.
func (a *admission) autoscaler(p *autoscale.Policy) {
	a.require(access.ExternalURLs, p != nil && (len(p.External) > 0 || p.Webhook.URL != ""), "an autoscaling signal or webhook with a URL")
	for _, name := range p.Secrets() {
		a.useValue(query.SecretValue, "", name)
	}
}
