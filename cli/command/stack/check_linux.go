package stack

import (
	"shoal/api/stackspec"
	"shoal/manager/stack/deploy"
)

// checkAsManager runs the check with which a manager begins a deploy.
func checkAsManager(name string, spec *stackspec.Spec) error { return deploy.CheckStack(name, spec) }
