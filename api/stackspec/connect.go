package stackspec

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"
)

// Connect attaches a service to the default networks of other stacks, on which their services
// resolve as NAME.STACK. It leaves out a service that cannot join an overlay network.
func Connect(s *Service, stacks []string) {
	networks := &s.TaskTemplate.Networks
	on := func(name string) bool {
		return slices.ContainsFunc(*networks, func(n swarm.NetworkAttachmentConfig) bool { return n.Target == name })
	}
	if len(*networks) == 0 || on("host") || on("none") {
		return
	}
	for _, stack := range slices.Sorted(slices.Values(stacks)) {
		if name := stack + "_default"; !on(name) {
			*networks = append(*networks, swarm.NetworkAttachmentConfig{Target: name})
		}
	}
}
