package plan

import (
	"slices"
	"time"

	"shoal/api/stackspec"
)

// dependencyWait is how long services may take to start in a stack in which another one cannot. They may depend on it.
const dependencyWait = 30 * time.Second

// ServicesDown returns the services of rebuilt stacks that do not run, and whether it is worth waiting for one of them.
// A stranded service waits for a lost volume.
func ServicesDown(stacks [][]stackspec.Progress, stranded []string, waited time.Duration) (down []string, isStarting bool) {
	cannotStart := func(s stackspec.Progress) bool { return s.Failed || slices.Contains(stranded, s.Name) }
	for _, services := range stacks {
		pending := slices.DeleteFunc(slices.Clone(services), isUp)
		isBlocked := slices.ContainsFunc(pending, cannotStart) && waited >= dependencyWait
		for _, s := range pending {
			down = append(down, s.Name)
			if !cannotStart(s) && !isBlocked {
				isStarting = true
			}
		}
	}
	return down, isStarting
}

func isUp(s stackspec.Progress) bool {
	isRunning := s.Running >= s.Desired && !s.WaitsForData && !s.Failed
	return s.Converged || s.Stopped || s.Sleeping || isRunning
}
