package deploy

import (
	"maps"
	"slices"
	"time"

	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// confine applies the limits of a clone to the spec, if the stack is one.
func (p *StackPlan) confine(v *state.View) {
	c := v.Clone(p.stack)
	if c == nil {
		return
	}
	rules := confine.New(v, c)
	p.spec = rules.Spec(p.spec)
	p.leftOut = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.leftOut, rules.Notes()))))
}

// Running returns the deploy of a stack as it runs, with its values and the claims that its services mount.
func Running(v *state.View, stack string) *stackspec.Deploy {
	r := current(v, stack)
	d := &stackspec.Deploy{Spec: r.Spec, Inputs: Inputs(v, stack), Commit: currentRevision(v, stack).Commit, KeepServices: true}
	d.Spec.CloneJobs = cloneJobsOf(r)
	for i, secretID := range r.Secrets {
		d.Spec.Secrets[i].Data = v.Secret(secretID).Spec.Data
	}
	for i, configID := range r.Configs {
		d.Spec.Configs[i].Data = v.Config(configID).Spec.Data
	}
	for i, s := range d.Spec.Services {
		d.Spec.Services[i].RegistryAuth = r.RegistryAuth[s.Name]
	}
	for claim := range v.VolumeClaims() {
		if mounts(d.Spec.Services, claim.Spec.Name) {
			d.Spec.Claims = append(d.Spec.Claims, claim.Spec)
		}
	}
	return d
}

// PlanClone is PlanDeploy for a clone whose data has the work of some jobs already. It creates those without a run.
func PlanClone(v *state.View, name string, d *stackspec.Deploy, skipped []string, hosts []allocator.HostNetwork, now time.Time) (*StackPlan, error) {
	p := &StackPlan{stack: name, now: now.Round(0).UTC(), newID: id.New, hosts: hosts, skipped: skipped}
	if _, err := p.planDeploy(v, d); err != nil {
		return nil, err
	}
	return p, checkNames(&p.spec)
}

// checkNames refuses the names that have become too long with that of a clone.
func checkNames(spec *stackspec.Spec) error {
	const maxService, maxValue = 63, 64
	var faults apierr.List
	check := func(kind, name string, limit int) {
		if len(name) > limit {
			faults.Add(kind, name, apierr.Invalid("the name has more than %d characters: give the clone a shorter name", limit))
		}
	}
	for _, s := range spec.AllServices() {
		check("service", s.Name, maxService)
	}
	for _, d := range slices.Concat(declaredSecrets(spec), declaredConfigs(spec)) {
		check("secret or config", d.name, maxValue)
	}
	return faults.Err()
}

// JobsOf returns the stored jobs of a profile, as services to deploy.
func JobsOf(spec stackspec.Spec, profile string) (jobs []stackspec.Service) {
	for _, job := range spec.AllServices() {
		if job.Labels[stackspec.ProfileLabel] == profile {
			job.Labels = withoutProfile(job.Labels)
			jobs = append(jobs, job)
		}
	}
	return jobs
}

func withoutProfile(labels map[string]string) map[string]string {
	labels = maps.Clone(labels)
	delete(labels, stackspec.ProfileLabel)
	return labels
}

func checkProfile(s *stackspec.Service) error {
	profile, isSet := s.Labels[stackspec.ProfileLabel]
	switch {
	case !isSet:
	case profile != stackspec.ProfileClone && profile != stackspec.ProfileRehearsal:
		return apierr.At("Labels", apierr.Invalid("invalid label %s: use %s or %s", stackspec.ProfileLabel, stackspec.ProfileClone, stackspec.ProfileRehearsal))
	case !converge.IsJob(&s.ServiceSpec) || s.Job.Scheduled():
		return apierr.At("Mode", apierr.Invalid("the profile %s is for jobs that run once: remove its mode and its schedule, or rename the profile", profile))
	}
	return nil
}

// setCloneJobsAside moves the services with a profile to the spec's CloneJobs. A partial deploy keeps the others that are stored.
func (p *StackPlan) setCloneJobsAside(v *state.View, isPartial bool) {
	stored := cloneJobsOf(new(currentRevision(v, p.stack)))
	var services []stackspec.Service
	jobs := slices.Clone(p.spec.CloneJobs)
	for _, s := range p.spec.Services {
		if s.Labels[stackspec.ProfileLabel] == "" {
			services = append(services, s)
		} else {
			jobs = append(jobs, withBuiltImage(s, stored))
		}
	}
	for _, job := range stored {
		isDefined := func(s stackspec.Service) bool { return p.ownName(v, s.Name) == job.Name }
		if isPartial && !slices.ContainsFunc(jobs, isDefined) {
			jobs = append(jobs, job)
		}
	}
	p.spec.Services = services
	p.spec.CloneJobs = jobs
}

func (p *StackPlan) ownName(v *state.View, name string) string {
	if c := v.Clone(p.stack); c != nil {
		return confine.Name(c, name)
	}
	return name
}

// withBuiltImage gives a job the image that it had, if this deploy has not built one.
func withBuiltImage(job stackspec.Service, stored []stackspec.Service) stackspec.Service {
	i := slices.IndexFunc(stored, func(old stackspec.Service) bool { return old.Name == job.Name && query.Deref(old.Run).ImageID != "" })
	container := *job.TaskTemplate.ContainerSpec
	if i < 0 || query.Deref(job.Run).ImageID != "" || container.Image != stored[i].Labels[stackspec.ImageLabel] {
		return job
	}
	container.Image = stored[i].TaskTemplate.ContainerSpec.Image
	job.TaskTemplate.ContainerSpec = &container
	job.Run = new(query.Deref(job.Run))
	job.Run.ImageID = stored[i].Run.ImageID
	return job
}

// cloneJobsOf returns those of a revision with their credentials.
func cloneJobsOf(r *state.StackRevision) []stackspec.Service {
	jobs := slices.Clone(r.Spec.CloneJobs)
	for i, job := range jobs {
		jobs[i].RegistryAuth = r.RegistryAuth[job.Name]
	}
	return jobs
}

// setCloneJobs is the reverse of cloneJobsOf.
func setCloneJobs(r *state.StackRevision, jobs []stackspec.Service) {
	r.Spec.CloneJobs = nil
	for _, job := range jobs {
		if job.RegistryAuth != "" {
			r.RegistryAuth[job.Name] = job.RegistryAuth
		}
		job.RegistryAuth = ""
		r.Spec.CloneJobs = append(r.Spec.CloneJobs, job)
	}
}

// cloneJobKind is the kind of the actions that store a job for clones.
const cloneJobKind = "clone job"

// compareCloneSettings makes a revision of a change that touches no object.
func (p *StackPlan) compareCloneSettings() {
	old := currentRevision(p.base, p.stack)
	had := cloneJobsOf(&old)
	for _, job := range p.spec.CloneJobs {
		isListedAsService := slices.ContainsFunc(p.Out.Actions, func(a stackspec.Action) bool {
			return a.Kind == string(state.KindService) && a.Name == job.Name && a.Action != stackspec.Keep
		})
		switch i := slices.IndexFunc(had, func(s stackspec.Service) bool { return s.Name == job.Name }); {
		case isListedAsService:
		case i < 0:
			p.act(cloneJobKind, job.Name, stackspec.Create)
		case !state.SameJSON(had[i], job):
			p.act(cloneJobKind, job.Name, stackspec.Update)
		}
	}
	for _, job := range had {
		if !slices.ContainsFunc(p.spec.CloneJobs, func(s stackspec.Service) bool { return s.Name == job.Name }) {
			p.act(cloneJobKind, job.Name, stackspec.Remove)
		}
	}
	if old.Spec.Rehearse != p.spec.Rehearse {
		p.act("setting", "x-rehearse", stackspec.Update)
	}
}

// StartsTasks reports whether the plan gives a service new tasks, or runs a job.
func (p *StackPlan) StartsTasks() bool { return len(p.restarted()) > 0 }

// MayConvertData reports whether the plan runs a job, or changes the image of a volume's writer.
func (p *StackPlan) MayConvertData() bool {
	return slices.ContainsFunc(p.restarted(), func(s *state.Service) bool {
		old := p.base.Service(s.ID)
		hasOtherImage := old == nil || safeguard.VersionOf(&old.Spec, p.base.RunOf(old)) != safeguard.VersionOf(&s.Spec, p.view().RunOf(s))
		return p.view().IsDeployJob(s) || hasOtherImage && len(binding.WrittenBy(p.view(), &s.Spec)) > 0
	})
}

func (p *StackPlan) restarted() (services []*state.Service) {
	for _, a := range p.Out.Actions {
		if a.Kind == string(state.KindService) && (a.Action == stackspec.Create || a.Action == stackspec.Recreate) {
			services = append(services, p.view().ServiceByName(a.Name))
		}
	}
	return services
}
