package deploy

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/allocator"
	"shoal/manager/control"
	"shoal/manager/query"
	"shoal/manager/validate"
	"shoal/raftstore/state"
)

// keepStackRevisions of a stack are stored.
const keepStackRevisions = 25

// StackPlan makes a stack what a spec says, in one change. It is pure. It works
// on a draft of the state, so that what one object is given is taken for the next.
type StackPlan struct {
	stack string
	spec  stackspec.Spec // checked
	now   time.Time
	newID func() string
	hosts []allocator.HostNetwork
	prune bool
	reset bool                 // replica counts override the autoscaler
	back  *state.StackRevision // that it brings back; nil: none
	why   string               // it is brought back

	ranBefore bool // the volumes of spec have had data

	base    *state.View // as it was
	draft   *state.Draft
	Changes []state.Change
	faults  faults
	Out     stackspec.Plan
}

func (p *StackPlan) view() *state.View { return p.draft.View() }

func (p *StackPlan) put(changes ...state.Change) error {
	p.Changes = append(p.Changes, changes...)
	return p.draft.Add(changes)
}

func (p *StackPlan) act(kind state.Kind, name, action string) {
	p.Out.Actions = append(p.Out.Actions, stackspec.Action{Kind: string(kind), Name: name, Action: action})
	p.Out.Changed = p.Out.Changed || action != stackspec.Keep
}

// run plans the changes that make the stack what the spec says, none if it is that
// already.
func (p *StackPlan) run(v *state.View) error {
	p.base, p.draft = v, state.NewDraft(v)
	p.Changes, p.faults, p.Out = nil, nil, stackspec.Plan{Stack: p.stack}
	p.gateBinds()
	if err := p.removeServices(); err != nil {
		return err
	}
	for _, step := range []func() error{p.networks, p.values, p.undelete, p.volumes, p.services} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := p.faults.err(); err != nil {
		return err
	}
	slices.SortStableFunc(p.Out.Actions, func(a, b stackspec.Action) int {
		order := []string{"service", "network", "secret", "config", kindClaim}
		return cmp.Or(cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)), strings.Compare(a.Name, b.Name))
	})
	return nil
}

// removeServices goes first: others may want their ports.
func (p *StackPlan) removeServices() error {
	if !p.prune {
		return nil
	}
	named := map[string]bool{}
	for _, s := range p.spec.Services {
		named[strings.ToLower(s.Name)] = true
	}
	for s := range p.base.ServicesOfStack(p.stack) {
		if named[strings.ToLower(s.Spec.Name)] {
			continue
		}
		p.act(state.KindService, s.Spec.Name, stackspec.Remove)
		if err := p.put(state.Delete(state.KindService, s.ID)); err != nil {
			return err
		}
	}
	return nil
}

// foreign refuses to take over what has the name of an object of the stack, and
// is not the stack's.
func (p *StackPlan) foreign(labels map[string]string) error {
	switch owner := labels[stackspec.Label]; owner {
	case p.stack:
		return nil
	case "":
		return apierr.Conflict("already exists outside any stack: mark it as external in the compose file, or rename it")
	default:
		return apierr.Conflict("already exists in stack %s: mark it as external in the compose file, or rename it", owner)
	}
}

// next is what a service of the stack is to become.
type next struct {
	wanted *stackspec.Service
	old    *state.Service // nil: it is new
	to     control.Proposal
	action string
}

func (p *StackPlan) services() error {
	list := make([]*next, 0, len(p.spec.Services))
	for i := range p.spec.Services {
		n := &next{wanted: &p.spec.Services[i]}
		if err := p.takeOver(n); err != nil {
			p.faults.add("service", n.wanted.Name, err)
			continue
		}
		list = append(list, n)
		p.Out.Warnings = append(p.Out.Warnings, control.SpecWarnings(p.view(), n.wanted)...)
	}
	if len(p.faults) > 0 {
		return nil
	}
	p.restart(list)
	ids := p.newIDs(list)
	if err := p.release(list); err != nil {
		return err
	}
	static := staticAddrs(p.spec.Services...)
	for _, n := range list {
		n.to.Avoid = static
		p.act(state.KindService, n.wanted.Name, n.action)
		if n.action == stackspec.Keep {
			continue
		}
		if n.old == nil {
			n.to.ID, ids = ids[0], ids[1:]
		}
		changes, err := p.accept(n)
		if err != nil {
			p.faults.add("service", n.wanted.Name, err)
			continue
		}
		if err := p.put(changes...); err != nil {
			return err
		}
	}
	return nil
}

// newIDs are as many as there are new services, in order: loops look at services
// by id, and who is first gets the better node. So a plan that is only told and
// the deploy after it come to the same.
func (p *StackPlan) newIDs(list []*next) (ids []string) {
	for _, n := range list {
		if n.old == nil {
			ids = append(ids, p.newID())
		}
	}
	slices.Sort(ids)
	return ids
}

// compare finds out what has to become of a service.
func (p *StackPlan) compare(n *next) (err error) {
	n.old = p.view().ServiceByName(n.wanted.Name)
	spec := n.wanted.ServiceSpec
	if n.old != nil {
		if err := p.foreign(n.old.Spec.Labels); err != nil {
			return err
		}
		if query.ModeName(spec.Mode) != query.ModeName(n.old.Spec.Mode) {
			return apierr.RPCPrecondition(`service mode cannot change from %s to %s: remove the service with "shoal service rm %s", or rename it`,
				query.ModeName(n.old.Spec.Mode), query.ModeName(spec.Mode), n.old.Spec.Name)
		}
		spec.Name = n.old.Spec.Name // which may differ in case
		p.inherit(&spec, &n.old.Spec)
	}
	if err := p.resolve(&spec); err != nil {
		return err
	}
	n.to = control.Proposal{Now: p.now, Known: &spec, Run: n.wanted.Run}
	s := &n.to.Service
	if n.old != nil {
		*s = *n.old
	}
	s.Spec, s.UpdateStatus = spec, nil
	s.RegistryAuth = cmp.Or(n.wanted.RegistryAuth, s.RegistryAuth)
	s.ReplaceSettings(n.wanted.Settings)
	if err := p.autoscale(s, n); err != nil {
		return err
	}
	n.action = stackspec.Create
	if n.old != nil {
		n.action = p.difference(n)
	}
	return nil
}

// autoscale checks the policy of s, and gives s the replica count that goes with it.
func (p *StackPlan) autoscale(s *state.Service, n *next) error {
	v := p.view()
	p.Out.Warnings = append(p.Out.Warnings, control.AutoscaleWarnings(v, n.wanted)...)
	if n.old == nil || p.reset {
		control.StartInRange(v, s)
	} else {
		v.KeepReplicas(s, n.old)
	}
	if p.back != nil {
		return nil // it was accepted before
	}
	return control.CheckAutoscale(v, s, n.old)
}

// difference names what the change of a service means to its tasks.
func (p *StackPlan) difference(n *next) string {
	old, s := n.old, &n.to.Service
	sameRun := state.SameJSON(p.base.RunOf(old), n.to.Run)
	switch {
	case !sameRun || state.CompareSpecs(&old.Spec, &s.Spec) == state.Differs:
		return stackspec.Recreate
	case state.SameJSON(&old.Spec, &s.Spec) && s.RegistryAuth == old.RegistryAuth && state.SameJSON(s.Settings(), old.Settings()) &&
		query.UpdateFailed(old) == "": // else it is tried again
		return stackspec.Keep
	}
	return stackspec.Update
}

// inherit keeps what a service has and a file cannot say: the digest of an image
// that is named as before, and how often its tasks were replaced by force.
func (p *StackPlan) inherit(spec, old *swarm.ServiceSpec) {
	if p.back != nil {
		return // it is to be what it was
	}
	spec.TaskTemplate.ForceUpdate = max(spec.TaskTemplate.ForceUpdate, old.TaskTemplate.ForceUpdate)
	c, was := *spec.TaskTemplate.ContainerSpec, old.TaskTemplate.ContainerSpec
	if was != nil && !validate.IsPinned(c.Image) && sameImage(c.Image, was.Image) {
		c.Image = was.Image
		keepPlatforms(&spec.TaskTemplate, old.TaskTemplate.Placement)
	}
	c.Mounts = keepSpelling(c.Mounts, query.Deref(was).Mounts)
	spec.TaskTemplate.ContainerSpec = &c
}

// keepPlatforms: those that an image is for go with its digest.
func keepPlatforms(t *swarm.TaskSpec, old *swarm.Placement) {
	if old == nil || len(old.Platforms) == 0 || t.Placement != nil && len(t.Placement.Platforms) > 0 {
		return
	}
	p := swarm.Placement{}
	if t.Placement != nil {
		p = *t.Placement
	}
	p.Platforms, t.Placement = old.Platforms, &p
}

// restart has tasks replaced that ask for it when one that they depend on is.
func (p *StackPlan) restart(list []*next) {
	recreated := map[string]bool{}
	for _, n := range list {
		recreated[strings.ToLower(n.wanted.Name)] = n.action == stackspec.Recreate
	}
	for again := true; again; {
		again = false
		for _, n := range list {
			name := strings.ToLower(n.wanted.Name)
			if recreated[name] || n.old == nil || !slices.ContainsFunc(n.wanted.DependsOn, func(d api.Dependency) bool {
				return d.Restart && recreated[strings.ToLower(d.Service)]
			}) {
				continue
			}
			n.to.Spec.TaskTemplate.ForceUpdate++
			n.action, recreated[name], again = stackspec.Recreate, true, true
		}
	}
}

// release takes ports and static addresses, in the draft, from services that no longer ask for them:
// two services may exchange theirs.
func (p *StackPlan) release(list []*next) error {
	for _, n := range list {
		if n.old == nil || n.action == stackspec.Keep {
			continue
		}
		s := *n.old
		before, after := requestedPorts(&n.old.Spec, p.base.RunOf(n.old)), requestedPorts(&n.to.Spec, n.to.Run)
		s.Endpoint.Ports = slices.DeleteFunc(slices.Clone(s.Endpoint.Ports), func(q swarm.PortConfig) bool {
			key := state.PortKey(q.Protocol, q.PublishedPort)
			return before[key] && !after[key]
		})
		wanted := staticAddrs(*n.wanted)
		s.StaticAddrs = slices.DeleteFunc(slices.Clone(s.StaticAddrs), func(a netip.Addr) bool { return !slices.Contains(wanted, a) })
		if len(s.Endpoint.Ports) == len(n.old.Endpoint.Ports) && len(s.StaticAddrs) == len(n.old.StaticAddrs) {
			continue
		}
		if err := p.draft.Add([]state.Change{state.Put(&s)}); err != nil {
			return err
		}
	}
	return nil
}

func staticAddrs(services ...stackspec.Service) (addrs []netip.Addr) {
	for _, s := range services {
		for _, a := range s.Run.StaticAddresses() {
			addrs = append(addrs, a.IP)
		}
	}
	return addrs
}

// requestedPorts returns the published ports of a spec by state.PortKey.
func requestedPorts(spec *swarm.ServiceSpec, run *runspec.Spec) map[string]bool {
	ports := map[string]bool{}
	for _, p := range run.BoundPorts() {
		ports[state.PortKey(p.Protocol, p.PublishedPort)] = true
	}
	if spec.EndpointSpec != nil {
		for _, p := range spec.EndpointSpec.Ports {
			ports[state.PortKey(p.Protocol, p.PublishedPort)] = true
		}
	}
	return ports
}

// accept are the changes that create or update a service.
func (p *StackPlan) accept(n *next) ([]state.Change, error) {
	v := p.view()
	if n.old == nil {
		s := n.to.Service
		if p.back != nil {
			s.RegistryAuth = cmp.Or(s.RegistryAuth, p.back.RegistryAuth[s.Spec.Name])
		}
		if err := cmp.Or(control.CheckJob(v, nil, &s), control.CheckScheduling(v, &s, n.to.Run)); err != nil && p.back == nil {
			return nil, err
		}
		if err := control.Allocate(v, &s, n.to.Run, n.to.Avoid...); err != nil {
			return nil, err
		}
		return control.FirstRevision(s, n.to.Run, p.now), nil
	}
	if p.back != nil && n.action == stackspec.Recreate {
		number := uint64(0)
		for r := range v.Revisions(n.old.ID) {
			if state.SameJSON(&r.Spec, &n.to.Spec) {
				number = r.Number
			}
		}
		n.to.To(n.to.Spec, n.to.RegistryAuth, number, p.why)
	}
	return n.to.Accept(v, n.old)
}

// resolve replaces the names in a spec by what they mean in the draft, and says
// by name what there is not.
func (p *StackPlan) resolve(spec *swarm.ServiceSpec) error {
	v := p.view()
	var missing []error
	for _, n := range spec.TaskTemplate.Networks {
		if !state.Predefined(n.Target) && v.NetworkByName(n.Target) == nil && v.Network(n.Target) == nil {
			missing = append(missing, notThere("network", n.Target, "shoal network create "+n.Target))
		}
	}
	for _, k := range []query.ValueKind{query.SecretValue, query.ConfigValue} {
		k.MapReferences(spec, func(id, name string) string {
			if x := k.Get(v, id); x != nil && x.AnswersTo(name) && p.back != nil {
				return id
			}
			x := k.Named(v, name)
			if x == nil {
				missing = append(missing, notThere(string(k), name, "shoal "+string(k)+" create "+name+" FILE"))
				return id
			}
			return x.ID
		})
	}
	if len(missing) > 0 {
		return errors.Join(missing...)
	}
	return control.ResolveNetworks(v, spec)
}

func notThere(kind, name, create string) error {
	return apierr.Invalid("requires %s %s, which does not exist: create it with %q, or define it in the stack", kind, name, create)
}

// sameImage reports whether an image that a service has is what name means, but
// for a digest.
func sameImage(name, has string) bool {
	a, errA := reference.ParseNormalizedNamed(name)
	b, errB := reference.ParseNormalizedNamed(has)
	if errA != nil || errB != nil {
		return name == has
	}
	bare := reference.TrimNamed(b)
	if tagged, ok := b.(reference.Tagged); ok {
		if bare, errB = reference.WithTag(bare, tagged.Tag()); errB != nil {
			return false
		}
	}
	return reference.TagNameOnly(a).String() == reference.TagNameOnly(bare).String()
}
