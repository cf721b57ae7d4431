package proxy

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"
)

const (
	// garbageBytes is how much garbage a small heap may hold. By default, it would be collected every few hundred requests.
	garbageBytes = 8 << 20
	minGCPercent = 100 // the default
	maxGCPercent = 200 // the runtime's smallest heap goal is then garbageBytes
	timerSlack   = time.Millisecond
)

// TuneProcess changes settings of the whole process, which must do nothing but run a Proxy. Call it once.
func TuneProcess() {
	runtime.MemProfileRate = 0 // nothing can ask for the profile, whose samples are never freed
	paceCollector()
	// With more threads, the scheduler's short sleeps would last as long, and delay requests.
	if runtime.GOMAXPROCS(0) == 1 {
		relaxTimers()
	}
}

// relaxTimers lets the kernel end sleeps late. Otherwise, the runtime's monitor thread interrupts a proxy
// that is in and out of system calls every 70 µs. It has no effect in a program that was built with cgo.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack.Nanoseconds()), 0)
}

// paceCollector adapts the collector to the memory in use, now and after each collection.
func paceCollector() {
	inUse := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(inUse)
	debug.SetGCPercent(gcPercent(inUse[0].Value.Uint64() + inUse[1].Value.Uint64()))
	garbage := new(*byte) // a pointer, because small objects without one share their allocation
	runtime.AddCleanup(garbage, func(struct{}) { paceCollector() }, struct{}{})
}

// gcPercent returns the default for a large heap, so that many connections need no more memory than without it.
func gcPercent(usedBytes uint64) int {
	percent := 100 * garbageBytes / max(usedBytes, 1)
	return int(min(max(percent, minGCPercent), maxGCPercent))
}
