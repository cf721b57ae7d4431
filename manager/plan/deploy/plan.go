package deploy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/allocator"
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

	number uint64   // of the stack's revision, and of those of its services
	chart  *Release // nil for any other deploy
	commit stackspec.Commit
	// projectDirectories are the bind sources that belong to the stack. They are nil unless its files have named some.
	projectDirectories []string

	inputs       *stackspec.Inputs // of the new revision; nil: none
	followsFiles bool              // it removes the services that have left the files

	ranBefore           bool // the volumes of spec have had data
	automatic           bool // it is the rollback after a failure
	comparesOnly        bool // see PlanDrift
	skipJobs, rerunJobs bool
	skipped             []string             // jobs that are created without a run
	leftOut             []string             // of a clone
	made                *state.StackRevision // nil if nothing changes

	base    *state.View // as it was
	draft   *state.Draft
	Changes []state.Change
	faults  apierr.List
	Out     stackspec.Plan
	// ReadFrom are the services whose secrets the plan copies. The caller must be allowed to read their files.
	ReadFrom []*state.Service
	// FromStoredFiles is that of the deploy.
	FromStoredFiles bool
	// Restore is set for a rollback with data.
	Restore *state.DataRestore

	protected         []volumespec.Claim // see state.Stack
	automaticWarnings []string           // where an automatic rollback differs from its revision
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
	p.confine(v)
	p.Changes, p.faults, p.Out = nil, apierr.List{}, stackspec.Plan{Stack: p.stack, RollbackTo: query.Deref(p.back).Number, LeftOut: p.leftOut}
	for _, step := range []func() error{p.removeServices, p.undelete, p.resources, p.services, p.dependentRoutes} {
		if err := step(); err != nil {
			return err
		}
	}
	p.checkStorageServices()
	p.checkImageUpdates()
	if err := p.faults.Err(); err != nil {
		return err
	}
	order := []string{string(state.KindService)}
	for _, k := range resourceKinds() {
		order = append(order, string(k.kind))
	}
	slices.SortStableFunc(p.Out.Actions, func(a, b stackspec.Action) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)), strings.Compare(a.Name, b.Name))
	})
	return nil
}

// checkStorageServices needs the complete draft, in which a CSI role may have moved to another service.
func (p *StackPlan) checkStorageServices() {
	if p.comparesOnly || p.faults.Err() != nil {
		return
	}
	for _, action := range p.Out.Actions {
		if action.Kind != string(state.KindService) || action.Action == stackspec.Keep {
			continue
		}
		s := cmp.Or(p.base.ServiceByName(action.Name), p.view().ServiceByName(action.Name))
		if s != nil {
			p.faults.Add("service", action.Name, control.CheckStorageService(p.base, p.view(), s.ID))
		}
	}
}

// foreign refuses to take over what has the name of an object of the stack, and
// is not the stack's.
func (p *StackPlan) foreign(labels map[string]string) error {
	if owner := labels[stackspec.Label]; owner != p.stack {
		return apierr.Conflict("already exists %s: mark it as external in the compose file, or rename it", describeOwner(owner))
	}
	return nil
}

func describeOwner(stack string) string {
	if stack == "" {
		return "outside any stack"
	}
	return "in stack " + stack
}

// next is what a service of the stack is to become.
type next struct {
	wanted  *stackspec.Service
	old     *state.Service // nil: it is new
	to      control.Proposal
	action  string
	cause   string // of new tasks, unless it is a change of the spec
	skipped bool   // a rollback does not run it
}

func (p *StackPlan) services() error {
	list := make([]*next, 0, len(p.spec.Services))
	for i := range p.spec.Services {
		n := &next{wanted: &p.spec.Services[i]}
		if missing := p.missing(n.wanted.ServiceSpec); len(missing) > 0 {
			p.faults.Add("service", n.wanted.Name, missing...)
			continue
		}
		if err := p.takeOver(n); err != nil {
			p.faults.Add("service", n.wanted.Name, err)
			continue
		}
		p.faults.Add("service", n.wanted.Name, p.checkData(n))
		p.decideJob(n)
		p.retryFailed(n)
		list = append(list, n)
		p.Out.Warnings = append(p.Out.Warnings, control.Warnings(p.view(), n.wanted)...)
	}
	if p.faults.Err() != nil {
		return nil
	}
	p.restart(list)
	ids := p.newIDs(list)
	if err := p.release(list); err != nil {
		return err
	}
	slices.SortStableFunc(list, func(a, b *next) int { return a.routeRank() - b.routeRank() })
	static := staticAddrs(p.spec.Services...)
	for _, n := range list {
		n.to.Avoid = static
		p.reviewRoutes(n)
		index := len(p.Out.Actions)
		p.act(state.KindService, n.wanted.Name, n.action)
		if n.action == stackspec.Keep {
			continue
		}
		if n.old == nil {
			n.to.ID, ids = ids[0], ids[1:]
		}
		if err := p.write(n); err != nil {
			return err
		}
		p.Out.Actions[index].Reason = p.restartReason(n)
	}
	p.checkAuthServices(list)
	return nil
}

// write adds a service to the draft, or the reason why it is refused to the faults.
func (p *StackPlan) write(n *next) error {
	if p.automatic {
		n.to.Restored = true
		p.automaticWarnings = append(p.automaticWarnings, control.DropTakenPorts(p.view(), &n.to.Service)...)
	}
	if p.back != nil {
		p.markRollback(n)
	}
	changes, err := n.to.Accept(p.view(), n.old)
	if err != nil {
		p.faults.Add("service", n.wanted.Name, err)
		return nil
	}
	if err := p.put(changes...); err != nil || !n.skipped {
		return err
	}
	return p.skipRun(n)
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
		if owner := n.old.Spec.Labels[stackspec.Label]; owner != p.stack { // a service cannot be external
			return apierr.Conflict("already exists %s: rename it in the compose file, or remove the other one", describeOwner(owner))
		}
		if query.ModeName(spec.Mode) != query.ModeName(n.old.Spec.Mode) {
			err := apierr.RPCPrecondition(`service mode cannot change from %s to %s: remove the service with "shoal service rm %s", or rename it`,
				query.ModeName(n.old.Spec.Mode), query.ModeName(spec.Mode), n.old.Spec.Name)
			return apierr.At("Mode", err)
		}
		spec.Name = n.old.Spec.Name // which may differ in case
		p.inherit(&spec, p.inheritedFrom(n.old))
	}
	if err := p.resolve(&spec); err != nil {
		return err
	}
	spec = p.restoreFiles(n, spec)
	n.to = control.Proposal{Now: p.now, Number: p.number, Known: &spec, Run: n.wanted.Run, Rolling: p.isRollback(), Automatic: p.automatic, InStack: true}
	s := &n.to.Service
	if n.old != nil {
		*s = *n.old
		n.to.Run = p.withCreatedDirectories(n.to.Run, n.old)
	}
	s.Spec, s.UpdateStatus = spec, nil
	s.Leaving = false
	s.RegistryAuth = cmp.Or(n.wanted.RegistryAuth, s.RegistryAuth)
	s.ReplaceSettings(n.wanted.Settings)
	p.noteProjectDirectories(s)
	if n.old == nil || p.reset {
		control.StartInRange(p.view(), s)
	} else {
		p.view().KeepReplicas(s, n.old)
	}
	n.action = stackspec.Create
	if n.old != nil {
		n.action = p.difference(n)
	}
	return nil
}

// difference names what the change of a service means to its tasks.
func (p *StackPlan) difference(n *next) string {
	old, s := n.old, &n.to.Service
	sameRun := state.SameJSON(p.base.RunOf(old), n.to.Run)
	switch {
	case !sameRun || state.CompareSpecs(&old.Spec, &s.Spec) == state.Differs:
		return stackspec.Recreate
	case old.Leaving:
		return stackspec.Update
	case state.SameJSON(&old.Spec, &s.Spec) && s.RegistryAuth == old.RegistryAuth && state.SameJSON(s.Settings(), old.Settings()) &&
		query.UpdateFailed(old) == "": // else it is tried again
		return stackspec.Keep
	}
	return stackspec.Update
}

// inherit keeps what a service has and a file cannot say: the digest of an image
// that is named as before, and how often its tasks were replaced by force.
func (p *StackPlan) inherit(spec, old *swarm.ServiceSpec) {
	spec.TaskTemplate.ForceUpdate = max(spec.TaskTemplate.ForceUpdate, old.TaskTemplate.ForceUpdate)
	if p.back != nil {
		return // it is to be what it was
	}
	c, was := *spec.TaskTemplate.ContainerSpec, old.TaskTemplate.ContainerSpec
	if was != nil && !validate.IsPinned(c.Image) && pin.SameImage(was.Image, c.Image) {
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
			i := slices.IndexFunc(n.wanted.DependsOn, func(d api.Dependency) bool { return d.Restart && recreated[strings.ToLower(d.Service)] })
			if recreated[name] || n.old == nil || p.skips(n) || i < 0 {
				continue
			}
			n.cause = "depends on " + n.wanted.DependsOn[i].Service + " with restart: true"
			n.to.Spec.TaskTemplate.ForceUpdate++
			n.action, recreated[name], again = stackspec.Recreate, true, true
		}
	}
}

// release takes ports, static addresses, dependencies and routes, in the draft, from services that no longer ask for them:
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
		s.DependsOn = slices.DeleteFunc(slices.Clone(s.DependsOn), func(d api.Dependency) bool { return !slices.Contains(n.to.DependsOn, d) })
		s.ActiveRoutes = stillWanted(p.view(), &n.to.Service)
		if len(s.Endpoint.Ports) == len(n.old.Endpoint.Ports) && len(s.StaticAddrs) == len(n.old.StaticAddrs) &&
			len(s.DependsOn) == len(n.old.DependsOn) && len(s.ActiveRoutes) == len(n.old.ActiveRoutes) {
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

// missing returns an error for each network, secret and config of a spec that the draft lacks.
func (p *StackPlan) missing(spec swarm.ServiceSpec) (errs []error) {
	v := p.view()
	add := func(field, kind, name, operand string) {
		create := "shoal " + kind + " create " + name + operand
		err := apierr.Invalid("requires %s %s, which does not exist: create it with %q, or define it in the stack", kind, name, create)
		if other, ok := strings.CutSuffix(name, "_default"); ok && kind == "network" && other != p.stack {
			err = apierr.Invalid("requires network %s, which does not exist: first deploy stack %s, with a service on its default network", name, other)
		}
		errs = append(errs, apierr.At("TaskTemplate."+field, err))
	}
	for _, n := range spec.TaskTemplate.Networks {
		if !state.Predefined(n.Target) && v.NetworkByName(n.Target) == nil && v.Network(n.Target) == nil {
			add("Networks", "network", n.Target, "")
		}
	}
	for _, ref := range spec.TaskTemplate.ContainerSpec.Secrets {
		if query.SecretValue.Named(v, ref.SecretName) == nil {
			add("ContainerSpec.Secrets", "secret", ref.SecretName, " FILE")
		}
	}
	for _, ref := range spec.TaskTemplate.ContainerSpec.Configs {
		if query.ConfigValue.Named(v, ref.ConfigName) == nil {
			add("ContainerSpec.Configs", "config", ref.ConfigName, " FILE")
		}
	}
	return errs
}

// resolve replaces the names in a spec by their IDs in the draft. None may be missing.
func (p *StackPlan) resolve(spec *swarm.ServiceSpec) error {
	v := p.view()
	for _, k := range []query.ValueKind{query.SecretValue, query.ConfigValue} {
		k.MapReferences(spec, func(id, name string) string {
			if x := k.Get(v, id); x != nil && x.AnswersTo(name) && p.back != nil && !v.Secret(id).IsGenerated() {
				return id
			}
			return k.Named(v, name).ID
		})
	}
	return apierr.At("TaskTemplate.Networks", control.ResolveNetworks(v, spec))
}
