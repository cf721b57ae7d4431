package gitsync

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/internal/docker/pin"
	"shoal/internal/text/shellword"
)

// review finds what a commit would lose because it is read in a task, and not on the machine of its author.
// Its errors quote no value.
type review struct {
	spec    gitspec.Spec
	project *compose.Project
	running []swarm.Service
	dir     string // of the checkout
	// isFirst means that the running services were deployed in another way, or with a compose file that is no longer read.
	isFirst   bool
	hasAgeKey bool
	// ignoresOverride means that an override file is not read.
	ignoresOverride bool
	// plan has no actions unless isFirst is set.
	plan stackspec.Plan
}

func (r review) check() error {
	var errs []error
	for _, v := range r.project.Gaps.Variables {
		errs = append(errs, r.checkVariable(v))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, s := range r.project.Spec.Services {
		if err := r.checkWritableMounts(s); err != nil {
			return hostPathError{err}
		}
		errs = append(errs, r.checkEnvironment(s))
	}
	for _, m := range r.project.Gaps.Mounts {
		errs = append(errs, r.checkProvided(m))
	}
	for _, name := range r.project.Gaps.Disabled {
		if r.isFirst && r.spec.Prune && r.containerOf(name).Image != "" {
			errs = append(errs, fmt.Errorf("service %s would be removed, because its profile is not enabled: add --profile, or run 'shoal service rm %[1]s'", name))
		}
	}
	return errors.Join(errs...)
}

// ifIntended returns how a user confirms a change: a stack that already has it passes.
func (r review) ifIntended() string {
	if !r.isFirst {
		return "if that is intended, write the new value in its place"
	}
	words := []string{"shoal deploy"}
	for _, argument := range fileArguments(r.spec) {
		words = append(words, shellword.Quote(argument))
	}
	if r.hasAgeKey {
		words = append(words, "--age-key KEY")
	}
	return fmt.Sprintf(`if that is intended, first run "%s %s" in a new clone`, strings.Join(words, " "), r.spec.Stack)
}

// predecessorOf is containerOf, but for a new service it returns that of one with the same image that the files no longer define.
func (r review) predecessorOf(s stackspec.Service) *swarm.ContainerSpec {
	own := r.containerOf(s.Name)
	if own.Image != "" {
		return own
	}
	for _, old := range r.undefined() {
		if pin.SameRepository(old.Image, s.TaskTemplate.ContainerSpec.Image) {
			return old
		}
	}
	return own
}

// undefined returns the containers of the running services that the files do not define.
func (r review) undefined() (containers []*swarm.ContainerSpec) {
	for _, old := range r.running {
		if !slices.ContainsFunc(r.project.Spec.Services, func(s stackspec.Service) bool { return s.Name == old.Spec.Name }) {
			containers = append(containers, old.Spec.TaskTemplate.ContainerSpec)
		}
	}
	return containers
}

// containerOf returns an empty spec for a service that does not exist.
func (r review) containerOf(service string) *swarm.ContainerSpec {
	for _, s := range r.running {
		if s.Spec.Name == service {
			return s.Spec.TaskTemplate.ContainerSpec
		}
	}
	return &swarm.ContainerSpec{}
}
