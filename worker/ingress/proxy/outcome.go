package proxy

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"
)

// failedAttempt is an attempt without a response.
type failedAttempt struct {
	revision  uint64
	latency   time.Duration
	sent      bool // the task may have received the request
	refused   bool // so the task's node is reachable
	withdrawn bool
}

// suggestsLostNode reports whether nothing came back from the task's node.
func (a failedAttempt) suggestsLostNode() bool {
	hungUntilWithdrawn := a.withdrawn && a.latency >= dialTimeout
	return !a.refused && (!a.sent || hungUntilWithdrawn)
}

func (x *exchange) noteFailure(b *backend, err error) failedAttempt {
	a := failedAttempt{
		revision: b.revision.Load(), latency: x.latency, sent: !errors.As(err, new(dialError)),
		refused:   errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) || errors.As(err, new(handshakeError)),
		withdrawn: !b.serving.Load() || errors.Is(err, errWithdrawn),
	}
	x.failed = append(x.failed, a)
	return a
}

// count records a request, whose response may be nil. It also counts a failure for each
// revision whose fault a retry has hidden, or else a canary that refuses connections would look healthy.
func (x *exchange) count(res *http.Response) {
	tasks, retried, now := x.route.pool, x.failed, time.Now()
	var counted []uint64 // revisions
	switch {
	case res == nil:
		var last failedAttempt
		if n := len(retried); n > 0 {
			last, retried = retried[n-1], retried[:n-1]
		}
		counted = append(counted, last.revision)
		tasks.count(last.revision, last.latency, !last.withdrawn && !x.clientFailed(), now)
		if x.clientFailed() && !x.uploading() && last.latency >= abandonTime {
			tasks.countUnanswered(last.revision, now)
		}
	case statusInTrailer(res):
		x.isCall = true
	default:
		failed := res.StatusCode >= http.StatusInternalServerError || grpcServerError(res.Header.Get(grpcStatus))
		tasks.count(x.backend.revision.Load(), x.latency, failed, now)
		x.succeeded = !failed
	}
	for _, a := range retried {
		if (a.sent || a.refused) && !a.withdrawn && !slices.Contains(counted, a.revision) {
			counted = append(counted, a.revision)
			tasks.count(a.revision, a.latency, true, now)
		}
	}
}

// countEnd records what is known only once the response has ended.
func (x *exchange) countEnd() {
	switch {
	case x.isCall:
		x.countCall()
	case x.brokeOff():
		x.route.pool.countLateFailure(x.backend.revision.Load(), time.Now())
	}
	x.route.pool.closeTrial(x.trial, x.trialResult())
}

// brokeOff reports whether the task did not finish a response that had begun as a success.
func (x *exchange) brokeOff() bool { return x.succeeded && x.download.broken }

// responseBody records how the body of a response ends.
type responseBody struct {
	io.ReadCloser
	exchange         *exchange
	complete, broken bool
}

func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		b.complete = true
	case err != nil:
		b.broken = b.exchange.taskAtFault()
	}
	return n, err
}

// taskAtFault reports whether an interrupted response is explained neither by its client nor by the task's withdrawal.
func (x *exchange) taskAtFault() bool { return x.backend.serving.Load() && !x.clientFailed() }

// countCall records a gRPC call that has ended.
func (x *exchange) countCall() {
	x.route.pool.count(x.backend.revision.Load(), x.latency, x.callFailed(), time.Now())
}

func (x *exchange) callFailed() bool {
	status := x.response.Trailer.Get(grpcStatus)
	interrupted := status == "" && x.taskAtFault()
	return interrupted || grpcServerError(status)
}

func (x *exchange) clientFailed() bool {
	return x.in.Context().Err() != nil || x.body != nil && x.body.failure.Load() != 0
}

const grpcStatus = "Grpc-Status"

// statusInTrailer is false for application/grpc-web, whose trailer is part of the body.
func statusInTrailer(res *http.Response) bool {
	subtype, grpc := strings.CutPrefix(res.Header.Get("Content-Type"), "application/grpc")
	return grpc && !strings.HasPrefix(subtype, "-") && res.StatusCode == http.StatusOK && res.Header.Get(grpcStatus) == ""
}

func grpcServerError(status string) bool {
	const unknown, deadlineExceeded, unimplemented, internal, unavailable, dataLoss = "2", "4", "12", "13", "14", "15"
	return slices.Contains([]string{unknown, deadlineExceeded, unimplemented, internal, unavailable, dataLoss}, status)
}
