// Package enginerr classifies the errors that the Docker Engine reports only as text.
package enginerr

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
)

// Kind is a class of errors. One error can be of several kinds.
type Kind int

// The kinds. Those of registries are meaningful only for the error of a pull.
const (
	RegistryUnreachable Kind = iota
	RegistryBusy             // it is overloaded, or limits the rate of requests
	RateLimited
	RegistryDenied
	LoginRequired
	NoImage
	NoSubpath
	NoBindSource
	NoExecutable
	VolumeMount
	VolumeOwner // the owner or mode of a volume's files cannot be set
	PortInUse
	NetworkInUse
	Firewall
)

// Matches reports whether the text of an error is of this kind.
func (k Kind) Matches(text string) bool {
	has := func(phrases ...string) bool {
		return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(text, phrase) })
	}
	switch k {
	case RegistryUnreachable:
		return has("dial tcp", "no such host", "i/o timeout", "connection refused", "TLS handshake timeout",
			"Client.Timeout", "context deadline exceeded", "network is unreachable", "no route to host")
	case RegistryBusy:
		return strings.HasSuffix(text, ": EOF") || registryAsksToWait(text) || RateLimited.Matches(text) || has(
			"500 Internal Server Error", "502 Bad Gateway", "503 Service Unavailable", "504 Gateway Timeout",
			"unexpected HTTP status: 5", "connection reset by peer", "unexpected EOF")
	case RateLimited:
		return has("toomanyrequests", "Too Many Requests", "HTTP 429")
	case RegistryDenied:
		return LoginRequired.Matches(text) || has("denied: ", "access denied", "resource is denied", "incorrect username or password", "403 Forbidden")
	case LoginRequired:
		return has("pull access denied", "unauthorized", "authentication required", "no basic auth")
	case NoImage:
		isUnresolved := has("failed to resolve reference") && has(": not found") // the containerd image store
		return isUnresolved || has("No such image", "manifest unknown", "not found: manifest", "repository does not exist", "name unknown")
	case NoSubpath:
		return has("cannot access path")
	case NoBindSource:
		return has("bind source path does not exist")
	case NoExecutable: // a mount or a device fails with the same system errors
		return has("executable file not found") ||
			has("exec:", "exec ") && has("no such file or directory", "permission denied: unknown")
	case VolumeMount:
		return has("failed to mount local volume", "error while mounting volume")
	case VolumeOwner:
		return has("failed to chown", "/_data: operation not permitted", "/_data: permission denied")
	case PortInUse:
		return has("port is already allocated", "address already in use")
	case NetworkInUse:
		return has("active endpoints")
	case Firewall:
		return has("iptables")
	}
	return false
}

// registryAsksToWait reads the registry's own message, because the containerd image store passes
// on neither its status nor its error code.
func registryAsksToWait(text string) bool {
	_, message, _ := strings.Cut(strings.ToLower(text), "error from registry: ")
	phrases := []string{
		"too many requests", "toomanyrequests", "rate limit", "rate exceeded", "limit exceeded", "quota exceeded",
		"retry-after", "service unavailable",
	}
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(message, phrase) })
}

// Temporary reports whether a step that ended with err may succeed later.
func Temporary(err error) bool {
	return errdefs.IsUnavailable(err) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
