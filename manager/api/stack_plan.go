package api

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/allocator"
	"shoal/manager/stack"
	"shoal/raftstore/state"
)

// keepStackRevisions of a stack are stored.
const keepStackRevisions = 25

// stackPlan makes a stack what a spec says, in one change. It is pure. It works
// on a draft of the state, so that what one object is given is taken for the next.
type stackPlan struct {
	stack string
	spec  stackspec.Spec // checked
	now   time.Time
	newID func() string
	hosts []allocator.HostNetwork
	prune bool
	back  *state.StackRevision // that it brings back; nil: none
	why   string               // it is brought back

	base    *state.View // as it was
	draft   *state.Draft
	changes []state.Change
	faults  faults
	out     stackspec.Plan
}

func (p *stackPlan) view() *state.View { return p.draft.View() }

func (p *stackPlan) put(changes ...state.Change) error {
	p.changes = append(p.changes, changes...)
	return p.draft.Add(changes)
}

func (p *stackPlan) act(kind state.Kind, name, action string) {
	p.out.Actions = append(p.out.Actions, stackspec.Action{Kind: string(kind), Name: name, Action: action})
	p.out.Changed = p.out.Changed || action != stackspec.Keep
}

// run plans the changes that make the stack what the spec says, none if it is that
// already.
func (p *stackPlan) run(v *state.View) error {
	p.base, p.draft = v, state.NewDraft(v)
	p.changes, p.faults, p.out = nil, nil, stackspec.Plan{Stack: p.stack}
	if err := p.removeServices(); err != nil {
		return err
	}
	for _, step := range []func() error{p.networks, p.values, p.services} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := p.faults.err(); err != nil {
		return err
	}
	slices.SortStableFunc(p.out.Actions, func(a, b stackspec.Action) int {
		order := []string{"service", "network", "secret", "config"}
		return cmp.Or(cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)), strings.Compare(a.Name, b.Name))
	})
	return nil
}

// removeServices goes first: others may want their ports.
func (p *stackPlan) removeServices() error {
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
func (p *stackPlan) foreign(labels map[string]string) error {
	switch owner := labels[stackspec.Label]; owner {
	case p.stack:
		return nil
	case "":
		return conflict("already exists outside any stack: mark it as external in the compose file, or rename it")
	default:
		return conflict("already exists in stack %s: mark it as external in the compose file, or rename it", owner)
	}
}

// next is what a service of the stack is to become.
type next struct {
	wanted *stackspec.Service
	old    *state.Service // nil: it is new
	to     proposal
	action string
}

func (p *stackPlan) services() error {
	list := make([]*next, 0, len(p.spec.Services))
	for i := range p.spec.Services {
		n := &next{wanted: &p.spec.Services[i]}
		if err := p.compare(n); err != nil {
			p.faults.add("service", n.wanted.Name, err)
			continue
		}
		list = append(list, n)
	}
	if len(p.faults) > 0 {
		return nil
	}
	p.restart(list)
	ids := p.newIDs(list)
	if err := p.release(list); err != nil {
		return err
	}
	for _, n := range list {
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
func (p *stackPlan) newIDs(list []*next) (ids []string) {
	for _, n := range list {
		if n.old == nil {
			ids = append(ids, p.newID())
		}
	}
	slices.Sort(ids)
	return ids
}

// compare finds out what has to become of a service.
func (p *stackPlan) compare(n *next) (err error) {
	n.old = p.view().ServiceByName(n.wanted.Name)
	spec := n.wanted.ServiceSpec
	if n.old != nil {
		if err := p.foreign(n.old.Spec.Labels); err != nil {
			return err
		}
		if modeName(spec.Mode) != modeName(n.old.Spec.Mode) {
			return rpcPrecondition(`service mode cannot change from %s to %s: remove the service with "shoal service rm %s", or rename it`,
				modeName(n.old.Spec.Mode), modeName(spec.Mode), n.old.Spec.Name)
		}
		spec.Name = n.old.Spec.Name // which may differ in case
		p.inherit(&spec, &n.old.Spec)
	}
	if err := p.resolve(&spec); err != nil {
		return err
	}
	n.to = proposal{now: p.now, known: &spec, run: n.wanted.Run}
	s := &n.to.Service
	if n.old != nil {
		*s = *n.old
	}
	s.Spec, s.UpdateStatus = spec, nil
	s.RegistryAuth = cmp.Or(n.wanted.RegistryAuth, s.RegistryAuth)
	s.ReplaceSettings(n.wanted.Settings)
	n.action = stackspec.Create
	if n.old != nil {
		n.action = p.difference(n)
	}
	return nil
}

// difference names what the change of a service means to its tasks.
func (p *stackPlan) difference(n *next) string {
	old, s := n.old, &n.to.Service
	sameRun := state.SameJSON(p.base.RunOf(old), n.to.run)
	switch {
	case !sameRun || state.CompareSpecs(&old.Spec, &s.Spec) == state.Differs:
		return stackspec.Recreate
	case state.SameJSON(&old.Spec, &s.Spec) && s.RegistryAuth == old.RegistryAuth && state.SameJSON(s.Settings(), old.Settings()) &&
		stack.UpdateFailed(old) == "": // else it is tried again
		return stackspec.Keep
	}
	return stackspec.Update
}

// inherit keeps what a service has and a file cannot say: the digest of an image
// that is named as before, and how often its tasks were replaced by force.
func (p *stackPlan) inherit(spec, old *swarm.ServiceSpec) {
	if p.back != nil {
		return // it is to be what it was
	}
	spec.TaskTemplate.ForceUpdate = max(spec.TaskTemplate.ForceUpdate, old.TaskTemplate.ForceUpdate)
	c, was := *spec.TaskTemplate.ContainerSpec, old.TaskTemplate.ContainerSpec
	if was != nil && !isPinned(c.Image) && sameImage(c.Image, was.Image) {
		c.Image = was.Image
		keepPlatforms(&spec.TaskTemplate, old.TaskTemplate.Placement)
	}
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
func (p *stackPlan) restart(list []*next) {
	recreated := map[string]bool{}
	for _, n := range list {
		recreated[strings.ToLower(n.wanted.Name)] = n.action == stackspec.Recreate
	}
	for again := true; again; {
		again = false
		for _, n := range list {
			name := strings.ToLower(n.wanted.Name)
			if recreated[name] || n.old == nil || !slices.ContainsFunc(n.wanted.DependsOn, func(d stackspec.Dependency) bool {
				return d.Restart && recreated[strings.ToLower(d.Service)]
			}) {
				continue
			}
			n.to.Spec.TaskTemplate.ForceUpdate++
			n.action, recreated[name], again = stackspec.Recreate, true, true
		}
	}
}

// release takes ports, in the draft, from services that no longer ask for them:
// two services may exchange theirs.
func (p *stackPlan) release(list []*next) error {
	for _, n := range list {
		if n.old == nil || n.action == stackspec.Keep {
			continue
		}
		s := *n.old
		before, after := requestedPorts(&n.old.Spec), requestedPorts(&n.to.Spec)
		s.Endpoint.Ports = slices.DeleteFunc(slices.Clone(s.Endpoint.Ports), func(q swarm.PortConfig) bool {
			key := state.PortKey(q.Protocol, q.PublishedPort)
			return before[key] && !after[key]
		})
		if len(s.Endpoint.Ports) == len(n.old.Endpoint.Ports) {
			continue
		}
		if err := p.draft.Add([]state.Change{state.Put(&s)}); err != nil {
			return err
		}
	}
	return nil
}

// requestedPorts returns the published ports of a spec by state.PortKey.
func requestedPorts(spec *swarm.ServiceSpec) map[string]bool {
	ports := map[string]bool{}
	if spec.EndpointSpec != nil {
		for _, p := range spec.EndpointSpec.Ports {
			ports[state.PortKey(p.Protocol, p.PublishedPort)] = true
		}
	}
	return ports
}

// accept are the changes that create or update a service.
func (p *stackPlan) accept(n *next) ([]state.Change, error) {
	v := p.view()
	if n.old == nil {
		s := n.to.Service
		if p.back != nil {
			s.RegistryAuth = cmp.Or(s.RegistryAuth, p.back.RegistryAuth[s.Spec.Name])
		}
		if err := allocate(v, &s); err != nil {
			return nil, err
		}
		return firstRevision(s, n.to.run, p.now), nil
	}
	if p.back != nil && n.action == stackspec.Recreate {
		number := uint64(0)
		for r := range v.Revisions(n.old.ID) {
			if state.SameJSON(&r.Spec, &n.to.Spec) {
				number = r.Number
			}
		}
		n.to.to(n.to.Spec, n.to.RegistryAuth, number, p.why)
	}
	return n.to.accept(v, n.old)
}

// resolve replaces the names in a spec by what they mean in the draft, and says
// by name what there is not.
func (p *stackPlan) resolve(spec *swarm.ServiceSpec) error {
	v := p.view()
	var missing []error
	for _, n := range spec.TaskTemplate.Networks {
		if !state.Predefined(n.Target) && v.NetworkByName(n.Target) == nil && v.Network(n.Target) == nil {
			missing = append(missing, notThere("network", n.Target, "shoal network create "+n.Target))
		}
	}
	for _, k := range []valueKind{secretValue, configValue} {
		k.mapReferences(spec, func(id, name string) string {
			if x := k.get(v, id); x != nil && x.answersTo(name) && p.back != nil {
				return id
			}
			x := k.named(v, name)
			if x == nil {
				missing = append(missing, notThere(string(k), name, "shoal "+string(k)+" create "+name+" FILE"))
				return id
			}
			return x.id
		})
	}
	if len(missing) > 0 {
		return errors.Join(missing...)
	}
	return resolveNetworks(v, spec)
}

func notThere(kind, name, create string) error {
	return invalid("requires %s %s, which does not exist: create it with %q, or define it in the stack", kind, name, create)
}
