package command

import (
	"slices"
	"time"

	"shoal/cli/connect/contexts"
)

// builderHeadStart is long, because a build on another manager takes longer still, and restarts services.
const builderHeadStart = 10 * time.Second

// PreferBuilder makes Connect start with the manager that has the build cache of a stack.
func (s *Shell) PreferBuilder(stack string) { s.builtStack = stack }

// builderOf returns the manager to try first. Without a record, that is the host on which colleagues
// are most likely to have built, which is not worth a longer wait.
func builderOf(c contexts.Context, stack string) (address string, headStart time.Duration) {
	if recorded := c.Builders[stack]; slices.Contains(c.Addresses(), recorded) {
		return recorded, builderHeadStart
	}
	return c.Node, 0
}

// RecordBuilder stores that the connected manager has built the stack of PreferBuilder.
func (s *Shell) RecordBuilder() {
	stored := s.connected.stored
	if stored == nil || s.builtStack == "" || s.sshTransport() == nil {
		return
	}
	address := s.sshTransport().Address()
	if address != stored.Builders[s.builtStack] {
		s.updateContext(func(c *contexts.Context) { c.SetBuilder(s.builtStack, address) })
	}
}
