package clone

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/controller/release"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Request is a valid request to create or refresh a clone.
type Request struct {
	stackspec.CloneRequest
	Name, Author string
	// Owner makes the clone temporary. See state.Clone.
	Owner string
	// Only names the services to copy. Unset, they all are.
	Only []string
}

// Plan begins a clone.
type Plan struct {
	Changes []state.Change
	// Eventual are all changes until its services exist, and Deploys those of them that create the services.
	// They are for checks only.
	Eventual, Deploys []state.Change
	Out               stackspec.Plan
}

// PlanRequest refuses what a later phase would, as far as the state shows that now.
func PlanRequest(v *state.View, r Request, volumes VolumePlanner, now time.Time) (*Plan, error) {
	if err := cmp.Or(checkSource(v, r), checkTarget(v, r)); err != nil {
		return nil, err
	}
	old := query.Deref(v.Clone(r.Name))
	p := newPlanner(v, &old, volumes, now)
	if err := p.cancelCopy(); err != nil {
		return nil, err
	}
	p.clone = state.Clone{
		Stack: r.Name, Source: r.Source, Phase: stackspec.CloneClearing, Author: r.Author, Owner: r.Owner, Backup: r.Backup, Only: r.Only, SkipsJobs: r.SkipsJobs,
		SourceRevision: query.Deref(v.Stack(r.Source)).Revision, Volumes: old.Volumes, Hosts: old.Hosts, Login: old.Login, Inherited: old.Inherited,
	}
	if err := p.begin(r); err != nil {
		return nil, err
	}
	plan := &Plan{Changes: slices.Clone(p.changes)}
	deployed, err := p.foresee()
	if err != nil {
		return nil, err
	}
	plan.Eventual = p.changes
	plan.Deploys = deployed.Changes
	plan.Out = deployed.Out
	if old.Outbound {
		plan.Out.Warnings = append(plan.Out.Warnings, `the outbound network is closed again, because the data and the settings are new: open it with "shoal stack open `+r.Name+`"`)
	}
	return plan, nil
}

func checkSource(v *state.View, r Request) error {
	if !v.HasLevel(state.CloneLevel) {
		return apierr.Precondition(`stacks can be cloned once the upgrade is finalized: run "shoal cluster finalize"`)
	}
	source := query.PresentStack(v, r.Source, time.Time{})
	if source == nil {
		return apierr.NotFound("stack", r.Source)
	}
	isChanging := slices.Contains([]stackspec.Phase{stackspec.Deploying, stackspec.RollingBack, stackspec.Removing, stackspec.Cloning}, source.Phase)
	if isChanging && v.Stack(r.Source) != nil {
		return apierr.Conflict(`stack %s is %s, so its data may not match its version: wait for that; see "shoal status %[1]s"`, r.Source, source.Phase)
	}
	return release.CheckIdle(v, r.Source)
}

func checkTarget(v *state.View, r Request) error {
	name := strings.ToLower(r.Name) + "_"
	source := strings.ToLower(r.Source) + "_"
	if name == source {
		return apierr.Invalid("a clone needs its own name: choose another, such as %s-test", r.Source)
	}
	if strings.HasPrefix(name, source) || strings.HasPrefix(source, name) {
		return apierr.Invalid("the names of the objects of stack %s could be taken for those of %s: choose another, such as %[2]s-test", r.Name, r.Source)
	}
	old := v.Clone(r.Name)
	switch {
	case old != nil && (old.Source != r.Source || old.Owner != r.Owner):
		return apierr.Conflict("stack %s is a clone of %s: choose another name", r.Name, old.Source)
	case v.Stack(r.Name) != nil && v.Stack(r.Name).Going():
		return apierr.Conflict("stack %s is being removed: try again when it is gone", r.Name)
	case v.Release(r.Name) != nil, v.GitSource(r.Name) != nil && old == nil:
		return apierr.Conflict("%s is a release or has a Git source: choose another name", r.Name)
	case old != nil:
		return nil
	case query.PresentStack(v, r.Name, time.Time{}) != nil:
		return apierr.Conflict("stack %s is not a clone of %s, and would lose its data: choose another name", r.Name, r.Source)
	}
	target := &state.Clone{Stack: r.Name}
	if len(ownVolumes(v, target))+len(ownClaims(v, target))+len(slices.Collect(v.GeneratedSecrets(r.Name))) > 0 {
		return apierr.Conflict("an earlier stack %s has left volumes or generated secrets, which a clone would replace: choose another name", r.Name)
	}
	return nil
}

// begin stores the request, and stops the services of an earlier copy.
func (p *planner) begin(r Request) error {
	if err := p.setHosts(r); err != nil {
		return err
	}
	if err := p.setPending(r); err != nil {
		return err
	}
	if err := p.surveySource(); err != nil {
		return err
	}
	old := query.Deref(p.view().Stack(r.Name))
	changes := []state.Change{state.Put(&state.Stack{Name: r.Name, Phase: stackspec.Cloning, Since: p.now, Revision: old.Revision, Members: old.Members})}
	for s := range p.view().ServicesOfStack(r.Name) {
		changes = append(changes, state.Delete(state.KindService, s.ID))
	}
	return cmp.Or(p.put(changes...), p.save())
}

// setPending chooses what the clone will run.
func (p *planner) setPending(r Request) error {
	v := p.view()
	running := deploy.Running(v, r.Source)
	if r.Only != nil {
		reduceTo(&running.Spec, r.Only)
	}
	pending := running
	if r.Deploy != nil {
		pending = &stackspec.Deploy{Spec: r.Deploy.Spec, Inputs: r.Deploy.Inputs, ProjectPaths: r.Deploy.ProjectPaths, RunOnce: r.Deploy.RunOnce, Commit: running.Commit}
		pending.Spec.Claims = running.Spec.Claims
		pending.Spec.GeneratedSecrets = nil
		pending.Spec.Secrets = slices.Clone(pending.Spec.Secrets)
	} else if own := query.OwnVariables(v, &p.clone); len(own) > 0 && r.Owner == "" {
		return apierr.Conflict(`stack %s has its own values for %s, which this request would lose: run "shoal clone %s %[1]s"`, r.Name, strings.Join(own, ", "), r.Source)
	}
	for i, secret := range pending.Spec.Secrets {
		if original := v.SecretByName(secret.Name); original.IsGenerated() && len(secret.Data) == 0 && original.Spec.Labels[stackspec.Label] == r.Source {
			pending.Spec.Secrets[i] = original.Spec
		}
		if own := v.SecretByName(p.name(secret.Name)); own != nil && len(own.Replaced) > 0 && own.Spec.Labels[stackspec.Label] == r.Name { // by "shoal secret set"
			pending.Spec.Secrets[i].Data = own.Spec.Data
		}
	}
	p.clone.Pending = pending
	return nil
}

// setHosts refuses a host of another stack, whose requests the clone could get a share of.
func (p *planner) setHosts(r Request) error {
	if len(r.Hosts) == 0 {
		return nil
	}
	if r.SkipsJobs {
		return apierr.Invalid("data that its jobs have not prepared gets no route: omit --host or --skip-jobs")
	}
	if _, err := ingress.ParseUsers([]byte(r.Login)); err != nil {
		return apierr.Invalid("invalid Login: %v", err)
	}
	p.clone.Login = r.Login
	p.clone.Hosts = nil
	hosts := hostsOf(p.view(), r.Source)
	if len(hosts) == 0 {
		return apierr.Invalid(`stack %s has no routes: omit --host, and use "shoal port-forward"`, r.Source)
	}
	for _, h := range r.Hosts {
		to, err := ingress.CanonicalHost(h.To)
		from := strings.ToLower(cmp.Or(h.From, hosts[0]))
		isForeign := func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] != r.Name }
		isRepeated := func(other stackspec.CloneHost) bool { return other.From == from || other.To == to }
		switch {
		case err != nil || strings.Contains(to, "*"):
			return apierr.Invalid("invalid host %.80q: use a name such as test.example.com", h.To)
		case !slices.Contains(hosts, from):
			return apierr.Invalid("stack %s has no route for the host %.80q: use one of %s", r.Source, from, strings.Join(query.Bounded(hosts), ", "))
		case slices.ContainsFunc(slices.Collect(p.view().ServicesOfHost(to)), isForeign):
			return apierr.Conflict("another stack has routes for the host %s: give the clone its own", to)
		case slices.ContainsFunc(p.clone.Hosts, isRepeated):
			return apierr.Invalid("the host %s or %s is given twice: write each as SOURCE-HOST=CLONE-HOST", from, to)
		}
		p.clone.Hosts = append(p.clone.Hosts, stackspec.CloneHost{From: from, To: to})
	}
	return nil
}

// hostsOf returns the hosts whose requests reach a stack's tasks. The main one is first: it has the shortest name, and is no wildcard.
func hostsOf(v *state.View, stack string) (hosts []string) {
	for s := range v.ServicesOfStack(stack) {
		for _, r := range s.ActiveRoutes {
			if r.Port != 0 && !r.Preview && !slices.Contains(hosts, r.Host) {
				hosts = append(hosts, r.Host)
			}
		}
	}
	length := func(host string) int { return len(strings.TrimPrefix(host, "www.")) }
	slices.SortFunc(hosts, func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.Count(a, "*"), strings.Count(b, "*")), cmp.Compare(length(a), length(b)), cmp.Compare(a, b))
	})
	return hosts
}

// foresee plans the later phases at once, as if each succeeded.
func (p *planner) foresee() (*deploy.StackPlan, error) {
	if err := p.clear(); err != nil {
		return nil, err
	}
	op, err := p.startCopy()
	if err != nil {
		return nil, err
	}
	for _, part := range query.Deref(op).Parts {
		filled := *p.view().PersistentVolume(part.VolumeID)
		filled.SetPhase(volumespec.Ready, "")
		filled.Location = part.To
		if err := p.put(state.Put(&filled)); err != nil {
			return nil, err
		}
	}
	p.clone.IsPrepared = !p.clone.SkipsJobs
	return p.deploy(slices.Concat(p.pendingServices(), p.preparingJobs()))
}
