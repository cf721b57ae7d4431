package command

import (
	"context"
	"fmt"

	"github.com/distribution/reference"
	"github.com/docker/cli/cli/config"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/internal/docker/pin"
)

// CheckImage refuses what is no image reference.
func CheckImage(image string) error {
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return fmt.Errorf("invalid image reference %q: %w", image, err)
	}
	return nil
}

// PinImage fixes the image to the digest that its tag has now. It returns a
// warning instead when the registry does not tell.
func PinImage(ctx context.Context, api *client.Client, t *swarm.TaskSpec, auth string) (warning string) {
	if pin.Resolve(ctx, api, t, auth) != nil {
		return pin.Warning(t.ContainerSpec.Image)
	}
	return ""
}

// RegistryAuth reads the user's credentials for the image's registry, in the
// form of the X-Registry-Auth header.
func (s *Shell) RegistryAuth(image string) (string, error) {
	found, err := s.Credentials(image)
	if err != nil {
		return "", err
	}
	if found.Username == "" && found.Auth == "" && found.IdentityToken == "" && found.RegistryToken == "" {
		named, _ := reference.ParseNormalizedNamed(image) // credentials has seen to it
		fmt.Fprintf(s.Err, "WARNING: --with-registry-auth: no credentials for %s, so the service will have none; run docker login first\n", reference.Domain(named))
	}
	return registry.EncodeAuthConfig(found)
}

// Credentials are those that docker login has stored for the image's registry.
func (s *Shell) Credentials(image string) (registry.AuthConfig, error) {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return registry.AuthConfig{}, fmt.Errorf("invalid image reference %q: %w", image, err)
	}
	key := reference.Domain(named)
	if key == "docker.io" {
		key = "https://index.docker.io/v1/" // the key that docker login writes
	}
	found, err := config.LoadDefaultConfigFile(s.Err).GetAuthConfig(key)
	if err != nil {
		return registry.AuthConfig{}, fmt.Errorf("read the credentials for %s: %w", key, err)
	}
	return registry.AuthConfig{
		Username: found.Username, Password: found.Password, Auth: found.Auth,
		ServerAddress: found.ServerAddress, IdentityToken: found.IdentityToken, RegistryToken: found.RegistryToken,
	}, nil
}
