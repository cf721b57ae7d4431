package proxy

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"
)

func TestOnlyASmallHeapHoldsMoreGarbage(t *testing.T) {
	for usedMiB, want := range map[uint64]int{0: 200, 4: 200, 5: 160, 8: 100, 500: 100} {
		equal(t, fmt.Sprint(usedMiB, " MiB"), gcPercent(usedMiB<<20), want)
	}
}

func TestCollectorFollowsTheHeap(t *testing.T) {
	const ownProcess = "own-process" // the setting would outlast the test
	if os.Args[len(os.Args)-1] != ownProcess {
		output, err := exec.Command(must(os.Executable()), "-test.run=^"+t.Name()+"$", ownProcess).CombinedOutput()
		equal(t, string(output), err, nil)
		return
	}
	awaitPercent := func(want uint64) {
		eventually(t, fmt.Sprint(want, " percent"), func() bool {
			runtime.GC()
			setting := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(setting)
			return setting[0].Value.Uint64() == want
		})
	}
	TuneProcess()
	awaitPercent(maxGCPercent)
	large := make([]byte, 2*garbageBytes)
	awaitPercent(minGCPercent)
	runtime.KeepAlive(large)
	awaitPercent(maxGCPercent)
}
