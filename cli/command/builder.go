package command

import (
	"time"

	"shoal/cli/internal/contexts"
)

// builderHeadStart is long, because a build on another manager takes longer still, and restarts services.
const builderHeadStart = 10 * time.Second

// PreferBuilder makes Connect start with the manager that has the build cache of a stack.
func (s *Shell) PreferBuilder(stack string) { s.builtStack = stack }

// RecordBuilder stores that the connected manager has built the stack of PreferBuilder.
func (s *Shell) RecordBuilder() {
	stored := s.connected.stored
	if stored == nil || s.builtStack == "" || s.sshTransport() == nil {
		return
	}
	address := s.sshTransport().Address()
	if address != stored.BuilderOf(s.builtStack) {
		s.updateContext(func(c *contexts.Context) { c.SetBuilder(s.builtStack, address) })
	}
}
