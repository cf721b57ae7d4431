package format

import (
	"strings"
	"testing"
	"time"

	"shoal/api/autoscale"
	"shoal/api/stackspec"
)

func TestPlanShowsPoliciesAsText(t *testing.T) {
	var old, next stackspec.Service
	next.Autoscale = &autoscale.Policy{Max: 2, Idle: time.Minute}
	var out strings.Builder
	plan := stackspec.Plan{Changed: true, Actions: []stackspec.Action{{Kind: "service", Action: stackspec.Update, Old: &old, New: &next}}}
	if err := WritePlan(&out, plan); err != nil || !strings.Contains(out.String(), "deploy.x-autoscale: min=0,max=2,idle=1m\n") {
		t.Errorf("%v\n%s", err, out.String())
	}
}
