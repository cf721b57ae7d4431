package rbac

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/reference"
	"shoal/raftstore/state"
)

// Admit refuses changes to v that the holder of rights may not make, and lists all
// reasons. nil rights are unrestricted.
func Admit(v *state.View, rights *access.Rights, changes []state.Change) error {
	if rights == nil || len(changes) == 0 {
		return nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	a := newAdmission(v, *rights)
	a.after = draft.View()
	for _, c := range changes {
		if c.Kind() != state.KindRequest {
			a.rights = rights.For(a.stackOfChange(c))
			a.change(c)
		}
	}
	return a.err()
}

// CheckExec refuses access to the processes and files of a task that the holder of
// rights could not have deployed.
func CheckExec(v *state.View, rights access.Rights, t *state.Task) error {
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil {
		return apierr.Denied("the spec of task %s is no longer stored, so only an admin may access it", t.ID)
	}
	stack, _ := StackOf(v, t)
	a := newAdmission(v, rights.For(stack))
	a.subject = "service " + r.Spec.Name
	if !a.owns(v, t) {
		return a.err()
	}
	a.adminOnly(state.KindService, cmp.Or(r.Spec.Labels[stackspec.OneOffLabel], r.Spec.Name), stack)
	a.sourceLabel(r.Spec.Labels)
	a.containers(&r.Spec, r.Run)
	return a.err()
}

// CheckOwner refuses any change to an object that is out of scope, or only shared.
func CheckOwner(v *state.View, rights access.Rights, o state.Object) error {
	a := newAdmission(v, rights.Deploying())
	a.subject = describe(v, state.Put(o))
	a.owns(v, o)
	return a.err()
}

// describe names the object of a change in the terms of the command line.
func describe(v *state.View, c state.Change) string {
	switch c.Kind() {
	case state.KindVolumeClaim, state.KindPersistentVolume:
		return "volume " + c.Name(v)
	case state.KindVolumeOperation:
		return "volume operation"
	default:
		return string(c.Kind()) + " " + c.Name(v)
	}
}

// CheckStack refuses a stack or release that is out of scope.
func CheckStack(rights access.Rights, name string) error {
	if !rights.Covers(name) {
		return apierr.Denied("stack %s is out of scope: this credential is limited to %s", name, strings.Join(rights.Patterns(), ", "))
	}
	return nil
}

// admission collects the reasons to refuse one request.
type admission struct {
	rights        access.Rights
	before, after *state.View
	subject       string // the object being checked
	reasons       []string
	causes        []apierr.Cause  // the reasons, for clients that add files and lines
	defined       *stackspec.Spec // objects that a release creates later

	references, clusterReferences func() []reference.Reference // in before
	images                        func() []ownedImage          // in before
}

func newAdmission(v *state.View, rights access.Rights) *admission {
	return &admission{
		rights: rights, before: v, after: v,
		references:        sync.OnceValue(func() []reference.Reference { return reference.All(v) }),
		clusterReferences: sync.OnceValue(func() []reference.Reference { return reference.OfCluster(v) }),
		images:            sync.OnceValue(func() []ownedImage { return ownedImages(v.Whole()) }),
	}
}

func (a *admission) stackOfChange(c state.Change) (stack string) {
	if c.Object() != nil {
		stack, _ = StackOf(a.after, c.Object())
	} else {
		stack, _ = StackOf(a.before, a.before.Object(c.Kind(), c.Key()))
	}
	return stack
}

func (a *admission) refuse(format string, args ...any) { a.refuseAt("", format, args...) }

func (a *admission) refuseAt(field, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	if reason := a.subject + ": " + message; !slices.Contains(a.reasons, reason) {
		kind, name, _ := strings.Cut(a.subject, " ")
		a.reasons = append(a.reasons, reason)
		a.causes = append(a.causes, apierr.Cause{Kind: kind, Name: name, Field: field, Message: "permission denied: " + message})
	}
}

// require refuses something that is in use unless the caller has the grant for it.
func (a *admission) require(g access.Grant, inUse bool, what string) {
	if inUse && !a.rights.Has(g) {
		a.refuse("%s requires the grant %s", what, g)
	}
}

func (a *admission) err() error {
	if len(a.reasons) == 0 {
		return nil
	}
	err := apierr.Denied("permission denied: %s; change the request, or ask an admin for a credential that allows it", strings.Join(a.reasons, "; "))
	return apierr.Reword(err, err.Error(), a.causes...)
}

func (a *admission) change(c state.Change) {
	a.subject = describe(a.before, c)
	old, next := a.before.Object(c.Kind(), c.Key()), c.Object()
	if a.maintenance(old, next) {
		return
	}
	if old != nil && !a.owns(a.before, old) || next != nil && !a.owns(a.after, next) {
		return
	}
	switch o := next.(type) {
	case *state.Service:
		a.service(o)
	case *state.Network:
		a.network(o.Spec.Name, o.NodeLocal)
	case *state.Secret:
		a.referable(state.KindSecret, o.Spec.Annotations)
		a.require(access.Privileged, o.Spec.Driver != nil, "a secret driver")
	case *state.Config:
		a.referable(state.KindConfig, o.Spec.Annotations)
	case *state.VolumeClaim:
		a.claim(&o.Spec)
	case *state.VolumeOperation:
		a.volumeOperation(o)
	case *state.Release:
		a.release(o)
	case *state.StackRevision:
		a.cloneJobs(o)
	}
}

// cloneJobs checks the new jobs that a revision stores, because the cluster starts them later with its own rights.
func (a *admission) cloneJobs(r *state.StackRevision) {
	last := query.Deref(a.before.StackRevision(r.Stack, a.before.LastStackRevision(r.Stack)))
	for _, job := range r.Spec.CloneJobs {
		if !slices.ContainsFunc(last.Spec.CloneJobs, func(old stackspec.Service) bool { return state.SameJSON(old, job) }) {
			a.subject = "service " + job.Name
			a.containers(&job.ServiceSpec, job.Run)
			a.autoscaler(job.Autoscale)
		}
	}
}

func (a *admission) owns(v *state.View, o state.Object) bool {
	stack, ok := StackOf(v, o)
	if _, _, dependent := serviceOf(o); dependent && len(a.reasons) > 0 {
		return false // the reason that names its service is enough
	}
	switch {
	case !ok:
		a.refuse("only an admin of the whole cluster may change it")
	case a.rights.CanDeploy(stack):
		return !a.adminOnly(o.Kind(), state.Put(o).Name(v), stack)
	case stack == "" && a.before.Object(o.Kind(), o.Key()) == nil:
		a.refuse("it must belong to a stack in scope (%s): add --label %s=STACK", strings.Join(a.rights.Patterns(), ", "), stackspec.Label)
	default:
		a.refuse("this credential may change only objects of %s", strings.Join(a.rights.Patterns(), ", "))
	}
	return false
}

// sourceLabel refuses what is part of a Git source, or would pass for that.
func (a *admission) sourceLabel(labels map[string]string) {
	if _, isOfStacks := stackOfLabels(labels); !isOfStacks {
		a.refuse("the label %s is reserved", gitspec.Label)
	}
}

// service lets a deployer scale and restart a service that they could not have deployed.
func (a *admission) service(s *state.Service) {
	old := a.before.Service(s.ID)
	if old == nil {
		a.referable(state.KindService, s.Spec.Annotations)
		a.name(strings.ToLower(s.Spec.Name)) // service names ignore case
	}
	if old == nil || !sameWorkload(old.Spec, s.Spec, a.before.RunOf(old), a.after.RunOf(s)) {
		a.containers(&s.Spec, a.after.RunOf(s))
	}
	if old == nil || !state.SameJSON(old.AutoscalePolicy(), s.AutoscalePolicy()) {
		a.autoscaler(s.AutoscalePolicy())
	}
	if old == nil || priorityOf(s.Scheduling) > priorityOf(old.Scheduling) {
		a.priority(s.Scheduling)
	}
	a.routes(s)
}

func priorityOf(p *schedspec.Policy) int { return query.Deref(p).Priority }

func (a *admission) priority(p *schedspec.Policy) {
	a.require(access.Priority, priorityOf(p) > 0, "a positive priority")
}

// sameWorkload includes the labels, because templates can refer to them.
func sameWorkload(a, b swarm.ServiceSpec, runA, runB *runspec.Spec) bool {
	a.Mode, a.TaskTemplate.ForceUpdate = b.Mode, b.TaskTemplate.ForceUpdate
	return state.SameJSON(&a, &b) && state.SameJSON(runA, runB)
}

func (a *admission) network(name string, nodeLocal bool) {
	a.name(name)
	a.require(access.HostNamespaces, nodeLocal, "a driver other than overlay")
}

func (a *admission) claim(c *volumespec.Claim) {
	old := a.before.VolumeClaim(c.Name)
	if old == nil {
		// The claim adopts plain volumes of its name, and receives their mounts.
		if stack := stackOfName(a.after, c.Name); !a.rights.Covers(stack) {
			a.refuse("the name must start with the name of a stack in scope and an underscore")
		}
		a.hostVolume(c.Name)
		old = &state.VolumeClaim{}
	}
	if c.Group != old.Spec.Group && c.Group != "" {
		a.use(access.Volume, "group:"+c.Group, "")
	}
	runsOnBackups := c.Backup != nil && (len(c.Backup.VerifyCommand) > 0 || c.Backup.VerifyStart)
	verifies := runsOnBackups && !state.SameJSON(c.Backup, old.Spec.Backup)
	if verifies || c.Quiesce != nil && !state.SameJSON(c.Quiesce, old.Spec.Quiesce) { // its commands run in these services
		for s := range a.after.ServicesMounting(c.Name) {
			a.subject = fmt.Sprintf("snapshot commands of volume %s run in service %s", c.Name, s.Spec.Name)
			if a.owns(a.after, s) {
				a.containers(&s.Spec, a.after.RunOf(s))
			}
		}
	}
}

func (a *admission) volumeOperation(op *state.VolumeOperation) {
	if op.Repository != nil && a.before.VolumeOperation(op.ID) == nil {
		a.refuse("only an admin of the whole cluster may use backup repositories")
	}
	for _, part := range op.Parts {
		if p := cmp.Or(a.after.PersistentVolume(part.VolumeID), a.before.PersistentVolume(part.VolumeID)); p != nil {
			a.subject = "volume " + p.Name
			a.owns(a.after, p)
		}
	}
}

// release checks everything that a new operation may deploy, because the release
// controller does that later with its own rights.
func (a *admission) release(r *state.Release) {
	if old := a.before.Release(r.Name); old != nil && old.Operation.ID == r.Operation.ID {
		return
	}
	var revisions []uint64
	for _, step := range r.Operation.Steps {
		if step.Type == appspec.StepDeploy || step.Type == appspec.StepHook {
			revisions = append(revisions, step.Revision)
		}
	}
	if deployed, ok := r.Deployed(); ok && r.Atomic {
		revisions = append(revisions, deployed.Number)
	}
	for _, number := range slices.Compact(revisions) {
		if stored := a.after.ReleaseContent(r.Name, number); stored != nil {
			a.content(&stored.Content)
		}
	}
}

func (a *admission) content(c *appspec.Content) {
	a.defined = &c.Spec
	defer func() { a.defined = nil }()
	services := c.Spec.AllServices()
	for _, h := range c.Hooks {
		services = append(services, h.Service)
	}
	for _, s := range services {
		a.subject = "service " + s.Name
		a.referable(state.KindService, s.Annotations)
		a.sourceLabel(s.Labels)
		a.containers(&s.ServiceSpec, s.Run)
		stored := state.Service{Spec: s.ServiceSpec, Autoscale: s.Autoscale, Routes: s.Routes, Strategy: s.Strategy}
		stored.RouteOptions = s.RouteOptions
		a.routes(&stored)
		a.priority(s.Scheduling)
		a.autoscaler(stored.AutoscalePolicy())
	}
	for _, n := range c.Spec.Networks {
		a.subject = "network " + n.Name
		a.network(n.Name, n.Driver != "" && n.Driver != "overlay" || n.ConfigFrom != nil && n.ConfigFrom.Network != "")
	}
	for _, s := range c.Spec.Secrets {
		a.subject = "secret " + s.Name
		a.referable(state.KindSecret, s.Annotations)
		a.sourceLabel(s.Labels)
		a.require(access.Privileged, s.Driver != nil, "a secret driver")
	}
	for _, config := range c.Spec.Configs {
		a.subject = "config " + config.Name
		a.referable(state.KindConfig, config.Annotations)
	}
	for i := range c.Spec.Claims {
		a.subject = "volume " + c.Spec.Claims[i].Name
		a.claim(&c.Spec.Claims[i])
	}
}
