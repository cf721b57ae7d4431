package certificate

import (
	"errors"
	"net/http"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"shoal/internal/net/outbound"
)

// maxRetryAfter keeps one wrong header from letting a certificate expire.
const maxRetryAfter = 24 * time.Hour

// retryRecorder notes until when the authority asks to be left alone, which the errors of acmez do not say.
// An attempt sends one request at a time.
type retryRecorder struct {
	next    http.RoundTripper
	retryAt time.Time // zero if the last response has not asked for that
}

// RoundTrip implements http.RoundTripper.
func (r *retryRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.next.RoundTrip(request)
	r.retryAt = time.Time{}
	if err != nil || !isOverloaded(response.StatusCode) {
		return response, err
	}
	now := time.Now().UTC()
	if wait := outbound.RetryAfter(response.Header, now, maxRetryAfter); wait > 0 {
		r.retryAt = now.Add(wait)
	}
	return response, nil
}

func isOverloaded(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
}

// mayRefuseReplaces reports whether an order may have failed because it names the certificate that it replaces.
// Some authorities report an unknown one as an internal error, so that counts once it has persisted.
func mayRefuseReplaces(err error, failures int) bool {
	problem, responded := errors.AsType[acme.Problem](err)
	if !responded || isOverloaded(problem.Status) {
		return false
	}
	return problem.Status < http.StatusInternalServerError || failures >= maxFailures
}
