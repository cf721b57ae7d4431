package proxy

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"net/http"

	"shoal/api/usage"
)

const requestIDHeader = "X-Request-Id"

// requestID returns the ID in a header, or nil unless it has exactly one that is safe to log.
func requestID(h http.Header) []string {
	if values := h[requestIDHeader]; len(values) == 1 && usage.IsRequestID(values[0]) {
		return values[:1:1]
	}
	return nil
}

// assignID keeps the ID of a client or a load balancer, and otherwise draws 32 hex digits, as nginx does.
func (x *exchange) assignID() {
	x.id = requestID(x.in.Header)
	if x.id != nil {
		return
	}
	var random [16]byte
	binary.LittleEndian.PutUint64(random[:8], rand.Uint64())
	binary.LittleEndian.PutUint64(random[8:], rand.Uint64())
	var digits [32]byte
	hex.Encode(digits[:], random[:])
	x.drawnID[0] = string(digits[:])
	x.id = x.drawnID[:]
}

// returnID prefers the ID with which a task has responded, because the task's own log has that one.
func (x *exchange) returnID(h http.Header) {
	if own := requestID(h); own != nil {
		x.id = own
	}
	h[requestIDHeader] = x.id
}
