//go:build docker

package stack

import (
	"testing"

	"shoal/integration/harness"
)

// TestStacks runs its scenarios on a manager and two workers. Each removes what it creates.
func TestStacks(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	s.Parallel(t, harness.Scenarios{
		"ComposeFiles": composeFiles,
		"Django":       django,
		"Lifecycle":    stacks,
		"Pipeline":     pipeline,
		"SharedVolume": sharedVolume,
		"Sharing":      sharing,
		"ShippedFiles": shippedFiles,
		"Teams":        teams,
		"Uploads":      uploads,
	})
	nothingKnown(t, s)
	s.Alone(t, "GuidePipelines", guidePipelines) // its stack has the name of another scenario's
}
