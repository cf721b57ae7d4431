package api

import (
	"net/http"
	"net/url"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/route"
	"shoal/internal/httperr"
	"shoal/manager/authz"
	"shoal/manager/events"
	"shoal/manager/query"
	"shoal/manager/stack/deploy"
	"shoal/manager/validate"
	"shoal/raftstore/state"
)

// Aliases of types that have moved to other packages.
//
//nolint:revive // each is documented where it is declared
type (
	AttachRequest = api.AttachRequest
	Attachment    = api.Attachment
	Audit         = api.Audit
	Balance       = api.Balance
	BalanceMove   = api.BalanceMove
	Checkup       = api.Checkup
	JoinToken     = api.JoinToken
	Revision      = api.Revision
	Revisions     = api.Revisions
	Testimony     = api.Testimony
	ValueSet      = api.ValueSet
	ValueVersion  = api.ValueVersion
	Why           = api.Why

	NetworkFilter = query.NetworkFilter
	Peer          = query.Peer
	Place         = query.Place
	PruneFilter   = query.PruneFilter
)

// Constants that are declared in shoal/api.
const (
	AttachmentPath = api.AttachmentPath
	MaxVersion     = api.MaxVersion
	MinVersion     = api.MinVersion
	RepeatedHeader = api.RepeatedHeader
	RequestHeader  = api.RequestHeader
)

// ErrSlow is [events.ErrSlow].
var ErrSlow = events.ErrSlow

// FindService has moved.
//
// Deprecated: use [query.FindService].
func FindService(v *state.View, ref string) (*state.Service, error) {
	return query.FindService(v, ref)
}

// FindTask has moved.
//
// Deprecated: use [query.FindTask].
func FindTask(v *state.View, ref string) (*state.Task, error) {
	return query.FindTask(v, ref)
}

// Locate has moved.
//
// Deprecated: use [query.Locate].
func Locate(v *state.View, ref string) (Place, error) {
	return query.Locate(v, ref)
}

// NodeName has moved.
//
// Deprecated: use [query.NodeName].
func NodeName(v *state.View, id string) string {
	return query.NodeName(v, id)
}

// TaskName has moved.
//
// Deprecated: use [query.TaskName].
func TaskName(v *state.View, t *state.Task) string {
	return query.TaskName(v, t)
}

// TaskTTY has moved.
//
// Deprecated: use [query.TaskTTY].
func TaskTTY(v *state.View, t *state.Task) bool {
	return query.TaskTTY(v, t)
}

// ParseNetworkFilter has moved.
//
// Deprecated: use [query.ParseNetworkFilter].
func ParseNetworkFilter(params url.Values) (NetworkFilter, error) {
	return query.ParseNetworkFilter(params)
}

// ParsePruneFilter has moved.
//
// Deprecated: use [query.ParsePruneFilter].
func ParsePruneFilter(params url.Values, now time.Time) (PruneFilter, error) {
	return query.ParsePruneFilter(params, now)
}

// PresentCluster has moved.
//
// Deprecated: use [query.PresentCluster].
func PresentCluster(c *state.Cluster) swarm.ClusterInfo {
	return query.PresentCluster(c)
}

// CheckNewSwarm has moved.
//
// Deprecated: use [validate.CheckNewSwarm].
func CheckNewSwarm(defaults, spec swarm.Spec) error {
	return validate.CheckNewSwarm(defaults, spec)
}

// RestoreStack has moved.
//
// Deprecated: use [deploy.RestoreStack].
func RestoreStack(v *state.View, name string, to uint64, why string, now time.Time) ([]state.Change, error) {
	return deploy.RestoreStack(v, name, to, why, now)
}

// WhoHeader is [authz.Header].
const WhoHeader = authz.Header

// Remote returns the certificate roles that may use the API. See package api/route.
func Remote() []string { return []string{string(route.Manager), string(route.Client)} }

// WriteError responds with an error in Docker's format.
func WriteError(w http.ResponseWriter, err error) { httperr.Write(w, err) }
