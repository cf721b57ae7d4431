package image

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	shoalapi "shoal/api"
	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/cli/command"
)

// logout removes a login, and warns of the services that have used it.
func logout(ctx context.Context, s *command.Shell, api *client.Client, host string) error {
	logins, _ := api.ListRegistryLogins(ctx) // the removal reports the error
	if err := api.RemoveRegistryLogin(ctx, host); err != nil {
		return err
	}
	i := slices.IndexFunc(logins, func(l imagespec.Login) bool { return l.Registry == host })
	if i < 0 {
		return nil
	}
	services, _ := api.ListServices(ctx, swarm.ServiceListOptions{}) // the removal has succeeded regardless
	if names := usersOf(logins[i].LoginSpec, services); len(names) > 0 {
		s.Warn([]string{fmt.Sprintf("WARNING: these services used the login for %s: %s. They keep running, but a node cannot pull their private images "+
			"until you run 'shoal registry login %[1]s', or deploy them with --with-registry-auth", host, strings.Join(names, ", "))})
	}
	return nil
}

// usersOf returns the sorted names of the services that pull an image with a login.
func usersOf(login imagespec.LoginSpec, services []shoalapi.Service) (names []string) {
	isInRegistry := func(image string) bool { return imagespec.RegistryOf(image) == login.Registry }
	for _, s := range services {
		isCovered := login.Covers(s.Spec.Labels[stackspec.Label])
		if isCovered && slices.ContainsFunc(pulledImages(s.Spec), isInRegistry) {
			names = append(names, s.Spec.Name)
		}
	}
	slices.Sort(names)
	return names
}

// pulledImages leaves out a built image, which nodes copy from each other.
func pulledImages(s shoalapi.ServiceSpec) []string {
	if s.TaskTemplate.ContainerSpec == nil {
		return nil
	}
	main := s.TaskTemplate.ContainerSpec.Image
	images := []string{main}
	if s.Run == nil {
		return images
	}
	for _, c := range slices.Concat(s.Run.InitContainers, s.Run.Sidecars) {
		images = append(images, c.Spec.Image)
	}
	if s.Run.ImageID != "" {
		images = slices.DeleteFunc(images, func(image string) bool { return image == main })
	}
	return images
}
