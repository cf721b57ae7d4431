//go:build docker

package volume

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/tiertest"
)

func TestLeaveUnmountsVolumesAndKeepsTheirData(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 1, 1)
	h := s.Host(1)
	harness.Shoal(t, h, "volume", "class", "create", "--driver", "xfs", "limited")
	harness.Shoal(t, h, "volume", "create", "--class", "limited", "--size", "320M", "data")
	s.CreateService(t, "db", "--mount source=data,target=/data")
	s.Converged(t, h, "db", 1)
	harness.OnHost(t, h, "cd %s/docker/shoal-volumes/*/mnt/data && echo rows >f", h.Dir)

	harness.Shoal(t, h, "leave", "--force")
	if mounts := harness.OnHost(t, h, "findmnt -t xfs --list --output TARGET || true"); strings.Contains(mounts, h.Dir+"/docker/") {
		t.Errorf("still mounted:\n%s", mounts)
	}
	got := harness.OnHost(t, h, "cd %s/docker/shoal-volumes/*/ && mount -o loop image mnt && cat mnt/data/f", h.Dir)
	if strings.TrimSpace(got) != "rows" {
		t.Errorf("the volume contains %q", got)
	}
}
