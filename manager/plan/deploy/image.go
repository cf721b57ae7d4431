package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// TaskChange returns the deploy of a stack as it runs, after change has edited the task of each service. It rolls back as a whole.
func TaskChange(v *state.View, name string, change func(service string, task *swarm.TaskSpec)) *stackspec.Deploy {
	running := current(v, name)
	request := &stackspec.Deploy{Atomic: true, Commit: currentRevision(v, name).Commit}
	request.Spec = stackspec.Spec{Services: running.Spec.Services, Quota: running.Spec.Quota, CloneJobs: cloneJobsOf(running), Rehearse: running.Spec.Rehearse}
	for i := range request.Spec.Services {
		s := &request.Spec.Services[i]
		change(s.Name, &s.TaskTemplate)
	}
	return request
}

// checkImageUpdates refuses automatic updates that could do harm unnoticed. It needs the complete draft,
// because the services that share an image change together.
func (p *StackPlan) checkImageUpdates() {
	if p.isRollback() || p.comparesOnly || p.faults.Err() != nil {
		return
	}
	services := slices.Collect(p.view().ServicesOfStack(p.stack))
	for _, s := range services {
		if query.Deref(s.ImageUpdate).Mode != api.ImageUpdateAuto {
			continue
		}
		sharing := slices.DeleteFunc(slices.Clone(services), func(other *state.Service) bool { return !p.changeTogether(s, other) })
		var err error
		switch {
		case !slices.ContainsFunc(sharing, p.isChecked):
			err = apierr.Invalid("nothing would detect a bad version of its image: add a healthcheck or a route, or use notify")
		case !p.isBuilt(s) && hasTagLatest(s) && slices.ContainsFunc(sharing, writesVolume):
			err = apierr.Invalid("the tag latest can bring a major version that cannot read the data in its volume: name a version, or use notify")
		}
		p.faults.Add("service", s.Spec.Name, apierr.At("ImageUpdate", err))
		if i := slices.IndexFunc(sharing, refusesUpdates); i >= 0 && !p.isBuilt(s) {
			p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("service %s: its image is not updated automatically, because %s has the same tag with x-image-update: %s",
				s.Spec.Name, sharing[i].Spec.Name, sharing[i].ImageUpdate.Mode))
		}
	}
}

func refusesUpdates(s *state.Service) bool {
	return s.ImageUpdate != nil && s.ImageUpdate.Mode != api.ImageUpdateAuto
}

func imageOf(s *state.Service) string { return query.Deref(s.Spec.TaskTemplate.ContainerSpec).Image }

// isBuilt also recognizes the name of an image that a plan has not built.
func (p *StackPlan) isBuilt(s *state.Service) bool {
	unbuiltName := p.stack + "-" + strings.TrimPrefix(s.Spec.Name, p.stack+"_")
	return query.Deref(p.view().RunOf(s)).ImageID != "" || strings.EqualFold(imageOf(s), unbuiltName)
}

func (p *StackPlan) changeTogether(a, b *state.Service) bool {
	tagged, _, _ := strings.Cut(imageOf(b), "@")
	return pin.SameImage(imageOf(a), tagged) || p.isBuilt(a) && p.isBuilt(b)
}

// isChecked reports whether a deploy fails if the service starts but does not work.
func (p *StackPlan) isChecked(s *state.Service) bool {
	test := query.Deref(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Healthcheck).Test
	hasHealthcheck := len(test) > 0 && test[0] != "NONE"
	runsOnDeploy := converge.IsJob(&s.Spec) && !p.view().JobPolicy(s).Scheduled()
	return hasHealthcheck || runsOnDeploy || s.Routed() || query.Deref(p.view().RunOf(s)).Probes != nil
}

func hasTagLatest(s *state.Service) bool {
	tagged, _, _ := strings.Cut(imageOf(s), "@")
	return strings.HasSuffix(tagged, ":latest") || !strings.Contains(tagged[strings.LastIndex(tagged, "/")+1:], ":")
}

func writesVolume(s *state.Service) bool {
	isWritable := func(m binding.Mount) bool { return !m.ReadOnly }
	isWritableBind := func(m mount.Mount) bool {
		return m.Type == mount.TypeBind && !m.ReadOnly && !strings.HasSuffix(m.Source, ".sock")
	}
	return slices.ContainsFunc(binding.Mounts(&s.Spec.TaskTemplate), isWritable) ||
		slices.ContainsFunc(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Mounts, isWritableBind)
}
