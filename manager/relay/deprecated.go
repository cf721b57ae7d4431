package relay

import "shoal/internal/httperr"

// Refusal converts an error response in Docker's format to an error.
//
// Deprecated: package shoal/api/client returns such errors itself.
func Refusal(status int, body []byte) error { return httperr.Parse(status, body) }
