package deploy

import (
	"slices"
	"strings"

	"shoal/api/converge"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/pin"
	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// checkRename refuses a new service that would run beside itself under its old name, on the same data.
// One that only resembles the old service is marked, and becomes a problem while both write.
func (p *StackPlan) checkRename(n *next) error {
	if !p.refusesSecondWriter || n.old != nil {
		return nil
	}
	for old := range p.base.ServicesOfStack(p.stack) {
		if p.defines(old) || p.isIdle(old) {
			continue
		}
		volume := binding.CommonWritable(p.view(), &old.Spec, &n.wanted.ServiceSpec)
		switch sameImage, sameCommand := p.compareProgram(old, n.wanted); {
		case volume == "":
		case sameImage && sameCommand:
			return renameError(p.view(), p.stack, volume, old.Spec.Name)
		case (sameImage || sameCommand) && p.base.HasLevel(state.LevelVerdicts):
			n.to.Supersedes = old.ID
		}
	}
	return nil
}

func renameError(v *state.View, stack, volume, oldName string) error {
	advice := "deploy with --prune to replace that service"
	access := query.Deref(v.VolumeClaim(volume)).Spec.Access
	source := query.Deref(v.GitSource(stack))
	switch isCommit := source.Status.Pending.Commit.Hash != ""; {
	case isCommit && source.Confirmed && v.HasLevel(state.LevelGitUpdates):
		advice = `run "shoal git update --prune ` + stack + `" to replace that service`
	case isCommit:
		advice = "add the source with --prune to replace that service"
	case access != volumespec.SingleWriter && access != volumespec.OneWriter: // with these, the second could not start
		advice += ", or with --allow-second-writer to run both"
	}
	return apierr.Conflict("has the image, command and volume %s of service %s, which the files no longer define, so both would write to it: %s",
		volume, oldName, advice)
}

func (p *StackPlan) defines(s *state.Service) bool {
	return p.definition(s) != nil
}

// definition returns s as the deployed spec has it, or nil.
func (p *StackPlan) definition(s *state.Service) *stackspec.Service {
	for i := range p.spec.Services {
		if wanted := &p.spec.Services[i]; strings.EqualFold(wanted.Name, s.Spec.Name) {
			return wanted
		}
	}
	return nil
}

// compareProgram ignores tags and digests, which change with time, and the name of a built image, which contains that of its service.
func (p *StackPlan) compareProgram(old *state.Service, wanted *stackspec.Service) (sameImage, sameCommand bool) {
	was := query.Deref(old.Spec.TaskTemplate.ContainerSpec)
	is := wanted.TaskTemplate.ContainerSpec
	builtID := query.Deref(wanted.Run).ImageID
	sameBuild := builtID != "" && builtID == query.Deref(p.base.RunOf(old)).ImageID
	sameImage = sameBuild || pin.SameRepository(was.Image, is.Image)
	return sameImage, slices.Equal(was.Command, is.Command) && slices.Equal(was.Args, is.Args)
}

// isIdle reports whether a service starts no task unless a user asks for one.
func (p *StackPlan) isIdle(s *state.Service) bool {
	if converge.IsJob(&s.Spec) {
		progress, _ := query.Judge(p.base, s, p.now)
		hasEnded := progress.Converged || progress.Failed
		return hasEnded && !p.base.JobPolicy(s).Scheduled()
	}
	return s.Spec.Mode.Replicated != nil && s.Replicas() == 0 && !s.AutoscalePolicy().Applies()
}
