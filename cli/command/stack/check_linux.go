package stack

import (
	"shoal/api/stackspec"
	"shoal/manager/plan/deploy"
)

// checkAsManager runs the check with which a manager begins a deploy.
func checkAsManager(name string, spec *stackspec.Spec) error { return deploy.CheckStack(name, spec) }
