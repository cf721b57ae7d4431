package stack

import (
	"errors"
	"strings"
	"testing"

	"shoal/api/stackspec"
	"shoal/internal/apierr"
)

func TestUnchangedDeployWaitsOnlyForScaling(t *testing.T) {
	starting, failed, converged := stackspec.Progress{}, stackspec.Progress{Failed: true}, stackspec.Progress{Converged: true}
	for name, c := range map[string]struct {
		phase    stackspec.Phase
		services []stackspec.Progress
		wait     bool
	}{
		"a task is starting":    {stackspec.Deployed, []stackspec.Progress{converged, starting}, true},
		"all have converged":    {stackspec.Deployed, []stackspec.Progress{converged}, false},
		"another one failed":    {stackspec.Deployed, []stackspec.Progress{failed, starting}, false},
		"the deploy had failed": {stackspec.Failed, []stackspec.Progress{starting}, false},
	} {
		if got := scaling(stackspec.Stack{Phase: c.phase, Services: c.services}); got != c.wait {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestUnknownFieldsGetUpgradeAdvice(t *testing.T) {
	for field, want := range map[string]string{
		"MainName":      `unknown field "MainName"`,
		"AddedLater":    `unknown field "AddedLater"`,
		"Claims":        "remove x-claim",
		"Autoscale":     "remove x-autoscale",
		"ResetReplicas": "--reset-replicas",
	} {
		got := withUpgradeAdvice(apierr.Invalid("invalid JSON: json: unknown field %q", field)).Error()
		if !strings.Contains(got, "shoal cluster finalize") || !strings.Contains(got, want) {
			t.Errorf("%s: error %q, want the upgrade advice and %q", field, got, want)
		}
	}
	for _, err := range []error{nil, apierr.Invalid("invalid port"), errors.New(`json: unknown field "Local"`)} {
		if got := withUpgradeAdvice(err); !errors.Is(got, err) || got != nil && got.Error() != err.Error() {
			t.Errorf("error %v became %v", err, got)
		}
	}
}
