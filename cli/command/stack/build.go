package stack

import (
	"context"
	"fmt"
	"strconv"

	"github.com/docker/cli/cli/config"
	"github.com/docker/docker/api/types/registry"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/build"
	"shoal/cli/command"
)

// buildImages builds what a stack's files say is to be built, on the engine of
// the node that is asked, and has the services of spec run it. What it does is
// told on standard error.
func buildImages(ctx context.Context, s *command.Shell, api *client.Client, images []build.Image, spec *stackspec.Spec) error {
	if len(images) == 0 {
		return nil
	}
	stored, err := config.LoadDefaultConfigFile(s.Err).GetAllCredentials()
	if err != nil {
		return fmt.Errorf("read the credentials for registries: %w", err)
	}
	credentials := map[string]registry.AuthConfig{}
	for host, c := range stored {
		credentials[host] = registry.AuthConfig(c)
	}
	b := build.Builder{Client: api.Client, Credentials: credentials, Progress: s.Err, PushAuth: func(image string) (string, error) {
		found, err := s.Credentials(image)
		if err != nil {
			return "", err
		}
		return registry.EncodeAuthConfig(found)
	}}
	if value := s.Getenv("DOCKER_BUILDKIT"); value != "" {
		enabled, err := strconv.ParseBool(value)
		if err != nil {
			return fmt.Errorf("DOCKER_BUILDKIT is %q: set it to 1 or 0", value)
		}
		b.BuildKit = &enabled
	}
	return b.Run(ctx, images, spec)
}
