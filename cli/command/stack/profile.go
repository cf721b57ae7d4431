package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/container"
	"shoal/cli/load/compose"
	"shoal/cli/project"
)

// ProfileLoader adds its flags to those of "shoal run", and returns what finds a service behind a profile.
func ProfileLoader(s *command.Shell, f *command.Flags) container.FindUndeployed {
	d := &deployFlags{}
	d.images.resolve = "always"
	d.compose.ageKey = AddAgeKeyFlag(f)
	d.compose.addTrust(f)
	return func(ctx context.Context, api *client.Client, name string) (*stackspec.Undeployed, error) {
		stacks, err := api.ListStacks(ctx)
		if err != nil {
			return nil, err
		}
		for _, ref := range serviceRefs(stacks, name) {
			found, err := loadUndeployed(ctx, s, api, d, ref)
			if !errors.Is(err, compose.ErrNoProfileService) {
				return found, err
			}
		}
		return nil, compose.ErrNoProfileService
	}
}

// serviceRef is a key of the compose files of a stack.
type serviceRef struct{ stack, key string }

// serviceRefs returns what a name may stand for: STACK_KEY, or a key of the working directory's stack.
func serviceRefs(stacks []stackspec.Stack, name string) (refs []serviceRef) {
	for _, stack := range stacks {
		if key, isFullName := strings.CutPrefix(name, stack.Name+"_"); isFullName {
			refs = append(refs, serviceRef{stack.Name, key})
		}
	}
	if stack := project.StackOf(project.Here(), stacks); stack != "" {
		refs = append(refs, serviceRef{stack, name})
	}
	return refs
}

// loadUndeployed reads the files as a deploy of the stack would, and builds the image of the service.
func loadUndeployed(ctx context.Context, s *command.Shell, api *client.Client, d *deployFlags, ref serviceRef) (*stackspec.Undeployed, error) {
	stored, err := api.StackInputs(ctx, ref.stack)
	hasNoInputs := err == nil && stored.Inputs == nil || errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err)
	if hasNoInputs {
		return nil, compose.ErrNoProfileService
	}
	if err != nil {
		return nil, err
	}
	d.stored = &stored
	options := compose.Options{Stack: ref.stack, Env: os.Environ(), Stored: stored.Inputs, TrustsCheckout: d.compose.trustsCheckout}
	options.IsStoredByOthers = stored.IsFromOthers
	if options.Decrypt, err = d.compose.ageKey.Decrypter(s); err != nil {
		return nil, err
	}
	p, err := compose.LoadProfileService(ctx, options, ref.key)
	if err != nil {
		return nil, fmt.Errorf("stack %s has no service %s, and its files were not accepted: %w", ref.stack, ref.key, err)
	}
	p.Warnings = nil // they are about a deploy
	isMissing := func(secret swarm.SecretSpec) bool { return slices.Contains(p.Unchanged, secret.Name) }
	p.Spec.Secrets = slices.DeleteFunc(p.Spec.Secrets, isMissing) // the stack has them
	spec, err := completeProject(ctx, s, api, d, p)
	if err != nil {
		return nil, err
	}
	return &stackspec.Undeployed{Stack: ref.stack, Spec: *spec, ProjectPaths: projectPaths(s, d)}, nil
}
