package model

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
)

// report collects the transcript of a run and its first failure.
type report struct {
	mu         sync.Mutex
	transcript strings.Builder
	step       int // how many have begun
	failure    *failure
}

type failure struct {
	invariant           invariant
	step                int
	message, transcript string
}

func (r *report) logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n            ")
	fmt.Fprintln(&r.transcript, time.Now().UTC().Format("04:05.000"), text)
}

func (r *report) beginStep(step string) {
	r.logf("--- %s", step)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.step++
}

func (r *report) failf(i invariant, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure == nil {
		r.failure = &failure{i, r.step, fmt.Sprintf(format, args...), r.transcript.String()}
	}
}

func (r *report) must(err error) {
	if err != nil {
		r.failf(harness, "%v", err)
	}
}

func (r *report) failed() *failure {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure
}

// daemonLog adds the log of a daemon to the transcript if MODEL_LOG is set.
func (r *report) daemonLog(host string) io.Writer {
	if os.Getenv("MODEL_LOG") == "" {
		return io.Discard
	}
	return daemonLog{r, host}
}

type daemonLog struct {
	*report
	host string
}

func (d daemonLog) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ") // without the time
	d.logf("%s: %s", d.host, text)
	return len(line), nil
}
