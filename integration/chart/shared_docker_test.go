//go:build docker

package chart

import (
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

// TestCharts runs its scenarios on a manager and two workers that have an image with BusyBox and Redis.
func TestCharts(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	s.Parallel(t, harness.Scenarios{
		"Exporter":         exporter,
		"Hooks":            releases,
		"RollbackWithData": rollbackWithData,
		"FailedConversion": failedConversion,
		"Manifests":        manifests,
		"KubernetesChart":  kubernetesChart,
		"HelmLifecycle":    helmLifecycle,
		"KubernetesJob":    kubernetesJob,
		"ComposeTask":      composeTask,
		"SingleWriter":     singleWriter,
	})
}
