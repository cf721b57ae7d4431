package check

import (
	"context"
	"testing"

	"github.com/docker/docker/api/types/system"
)

type engineWith struct {
	Engine
	info system.Info
}

func (e engineWith) Info(context.Context) (system.Info, error) { return e.info, nil }

func TestLimits(t *testing.T) {
	expect(t, "no response", limits(t.Context(), engineWith{}))
	info := system.Info{CgroupDriver: "systemd", CPUCfsQuota: true, PidsLimit: true}
	expect(t, "no memory cgroup", limits(t.Context(), engineWith{info: info}), "limits warn")
	info.MemoryLimit = true
	expect(t, "only no swap limit", limits(t.Context(), engineWith{info: info}))
}
