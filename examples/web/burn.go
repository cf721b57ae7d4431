package main

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const maxBurnMillis = 1000

// burn uses ?ms=N milliseconds of CPU time. It counts CPU time and not elapsed time,
// so a request costs the same on a busy host or under a CPU limit.
func burn(w http.ResponseWriter, r *http.Request) {
	ms, err := strconv.Atoi(r.FormValue("ms"))
	if err != nil || ms < 0 || ms > maxBurnMillis {
		http.Error(w, fmt.Sprintf("ms must be a number from 0 to %d", maxBurnMillis), http.StatusBadRequest)
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var block [16 << 10]byte
	for end := threadTime() + time.Duration(ms)*time.Millisecond; threadTime() < end && r.Context().Err() == nil; {
		sum := sha256.Sum256(block[:])
		copy(block[:], sum[:])
	}
	host, _ := os.Hostname()
	fmt.Fprintf(w, "burned %d ms on %s\n", ms, host)
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // fails only for an unknown clock
	return time.Duration(t.Nano())
}
