package build

import (
	"slices"

	"github.com/docker/docker/api/types/registry"

	"shoal/api/imagespec"
	"shoal/core/imagebuild"
)

// Registries returns those from which the build of an image pulls. The Dockerfile of a remote context
// cannot be read, so the registry of the image and Docker Hub stand in for its registries.
func (i Image) Registries() []string {
	registries := imagebuild.Registries(i.dockerfile(), i.Args)
	images := slices.Concat(i.CacheFrom, i.CurrentBases)
	if imagebuild.IsRemote(i.Context) {
		registries = append(registries, imagespec.DockerHub)
		images = append(images, i.Name)
	}
	for _, image := range images {
		registries = append(registries, imagespec.RegistryOf(image))
	}
	slices.Sort(registries)
	return slices.DeleteFunc(slices.Compact(registries), func(name string) bool { return name == "" })
}

// credentialsFor leaves out the user's other logins, because whoever operates the engine can read what it is sent.
func (b Builder) credentialsFor(i Image) map[string]registry.AuthConfig {
	if b.Login == nil {
		return nil
	}
	credentials := map[string]registry.AuthConfig{}
	for _, name := range i.Registries() {
		if login := b.Login(name); login != (registry.AuthConfig{ServerAddress: login.ServerAddress}) {
			credentials[imagespec.ServerAddress(name)] = login
		}
	}
	return credentials
}
