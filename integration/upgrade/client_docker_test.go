//go:build docker

package upgrade

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/tiertest"
)

func TestCLIWaitsOnAReleasedManager(t *testing.T) {
	tiertest.FullOnly(t)
	current := harness.ShoalBin(t)
	t.Setenv("SHOAL_BIN", releasedProgram(t, level1Release))
	h := harness.FormSite(t, 2, 1).Host(1)
	const create = "create --wait-timeout 2m --no-resolve-image --name "
	for _, c := range []struct{ line, failure string }{
		{create + "once --restart-condition none " + harness.Image + " exit 0", ""},
		{create + "broken --restart-condition none --update-monitor 1m " + harness.Image + " exit 3", "will not converge"},
		{create + "job --mode replicated-job --replicas 2 " + harness.Image + " exit 0", ""},
		{create + "web --mode global --shm-size 1m --depends-on job:completed --update-monitor 1s --update-delay 5s " + harness.Image, ""},
		{"update --wait-timeout 2m --env-add VERSION=2 web", ""},
		{"rollback --wait-timeout 2m web", ""},
	} {
		out, err := h.Run(t.Context(), append([]string{current, "-H", "unix://" + h.ShoalSocket(), "service"}, strings.Fields(c.line)...)...)
		if (err != nil) != (c.failure != "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Fatalf("service %s: %v\n%s", c.line, err, out)
		}
		if strings.HasSuffix(c.line, "web") && !strings.Contains(out, "2 out of 2 tasks") {
			t.Errorf("service %s returned before both nodes were updated:\n%s", c.line, out)
		}
	}
}
