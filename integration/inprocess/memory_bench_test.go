package inprocess

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/integration/harness"
)

// BenchmarkRedeployMemory fails if a manager's live heap grows by more than 32 MiB
// between the 100th and the 1,000th deploy of a stack with 15 services.
func BenchmarkRedeployMemory(b *testing.B) {
	const maxGrowthMiB = 32
	via := form(b, 1, 0).machines[0]
	deployed := 0
	heapAfter := func(deploys int) float64 {
		for range deploys {
			deployed++
			via.deploy("app", stackspec.Deploy{Spec: stackWithImage(fmt.Sprint("web:", deployed))})
			via.awaitStack("app", stackspec.Deployed)
		}
		return liveHeapMiB()
	}
	for b.Loop() {
		early := heapAfter(100)
		late := heapAfter(900)
		b.ReportMetric(early, "MiB-after-100")
		b.ReportMetric(late, "MiB-after-1000")
		if late-early > maxGrowthMiB {
			b.Errorf("the live heap grew from %.1f to %.1f MiB, by more than %d MiB", early, late, maxGrowthMiB)
		}
	}
}

// stackWithImage has 15 services with 25 variables each, and no replicas.
func stackWithImage(image string) (stack stackspec.Spec) {
	for i := range 15 {
		spec := harness.Spec(fmt.Sprint("app_s", i), 0, "serve")
		spec.UpdateConfig = &swarm.UpdateConfig{Monitor: time.Millisecond}
		container := spec.TaskTemplate.ContainerSpec
		container.Image = image
		for k := range 25 {
			container.Env = append(container.Env, fmt.Sprintf("SETTING_NUMBER_%d=value-of-an-ordinary-length-%d-%d", k, i, k))
		}
		stack.Services = append(stack.Services, stackspec.Service{ServiceSpec: spec})
	}
	return stack
}

func liveHeapMiB() float64 {
	runtime.GC()
	runtime.GC() // pools are emptied by the second collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}
