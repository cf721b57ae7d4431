package stack

import (
	"context"
	"slices"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/core/specdiff"
)

// ImageFlags are the image flags of stack deploy, for commands that deploy a release.
type ImageFlags struct{ flags imageFlags }

// Add registers the flags in f.
func (i *ImageFlags) Add(f *command.Flags) {
	i.flags.add(f)
	f.Toggle(&i.flags.pull, "pull", "Also take the newest images for databases")
}

// Resolve pins the images of a release's services and hooks, except those in skip, and
// adds credentials. Hooks have no running service, so the previous ones stand in for it.
func (i *ImageFlags) Resolve(ctx context.Context, s *command.Shell, name string, c *appspec.Content, previous []appspec.Hook, skip map[string]bool) error {
	api, err := s.Connect()
	if err != nil {
		return err
	}
	all := stackspec.Spec{Services: slices.Concat(c.Spec.Services, hookServices(c.Hooks))}
	if err := resolveImages(ctx, s, api, &i.flags, name, &all, skip, hookServices(previous)...); err != nil {
		return err
	}
	n := copy(c.Spec.Services, all.Services)
	for h, service := range all.Services[n:] {
		c.Hooks[h].Service = service
	}
	return nil
}

func hookServices(hooks []appspec.Hook) []stackspec.Service {
	services := make([]stackspec.Service, len(hooks))
	for i, h := range hooks {
		services[i] = h.Service
	}
	return services
}

// Bars returns the bars of [Progress].
func Bars(ctx context.Context, s *command.Shell, name string, mask specdiff.Masker) ([]format.Bar, error) {
	_, bars, err := Progress(ctx, s, name, mask)
	return bars, err
}

// Progress returns a stack's services, and the bars that stack deploy displays for them and their tasks.
func Progress(ctx context.Context, s *command.Shell, name string, mask specdiff.Masker) ([]stackspec.Progress, []format.Bar, error) {
	api, err := s.Connect()
	if err != nil {
		return nil, nil, err
	}
	sight, err := lookAtStack(ctx, api, name)
	if err != nil {
		return nil, nil, err
	}
	for i, p := range sight.stack.Services {
		sight.stack.Services[i].Message = mask.Text(p.Message)
	}
	for i, t := range sight.tasks {
		sight.tasks[i].Status.Err = mask.Text(t.Status.Err)
	}
	return sight.stack.Services, stackFrame(sight).Bars, nil
}
