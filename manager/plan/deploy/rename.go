package deploy

import (
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// checkData applies the rules for data to a service. A rollback returns to what was accepted before.
func (p *StackPlan) checkData(n *next) error {
	if p.isRollback() || p.automatic || p.comparesOnly || n.action == stackspec.Keep {
		return nil
	}
	check := control.DataCheck{Before: p.base, View: p.view(), Old: n.old, Next: &n.to}
	for old := range p.base.ServicesOfStack(p.stack) {
		if n.old != nil || old.OneOff != nil || p.defines(old) {
			continue
		}
		if err := p.checkRename(n, old); err != nil {
			return err
		}
		if sameImage, _ := p.compareProgram(old, n.wanted); sameImage && p.removes(old) && !converge.IsJob(&n.to.Spec) {
			check.Former = old
		}
	}
	return check.Run()
}

// checkRename refuses a new service that would run beside itself under its old name, on the same data.
func (p *StackPlan) checkRename(n *next, old *state.Service) error {
	if p.removes(old) || p.isIdle(old) {
		return nil
	}
	sameImage, sameCommand := p.compareProgram(old, n.wanted)
	for _, theirs := range binding.CommonWritable(p.view(), &old.Spec, &n.to.Spec) {
		isAtTarget := func(m binding.Mount) bool { return m.Source == theirs.Source && m.Target == theirs.Target }
		takesPlace := !converge.IsJob(&n.to.Spec) && slices.ContainsFunc(binding.DataMounts(p.view(), &n.to.Spec), isAtTarget)
		isSecondServer := takesPlace && theirs.DatabaseOf(p.view(), &old.Spec) != ""
		isSecondWriter := takesPlace && sameImage && theirs.IsPrivate(p.view(), &old.Spec)
		if isSecondServer || isSecondWriter || sameImage && sameCommand {
			return renameError(p.view(), p.stack, theirs, old.Spec.Name)
		}
	}
	return nil
}

func renameError(v *state.View, stack string, m binding.Mount, oldName string) error {
	advice := "deploy with --prune to replace that service, or define both"
	source := query.Deref(v.GitSource(stack))
	switch isCommit := source.Status.Pending.Commit.Hash != ""; {
	case isCommit && source.Confirmed:
		advice = `run "shoal git update --prune ` + stack + `" to replace that service`
	case isCommit:
		advice = "add the source with --prune to replace that service"
	}
	return apierr.Conflict("would write to volume %s beside service %s, which the files no longer define: %s", m.Source, oldName, advice)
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
