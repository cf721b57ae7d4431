package manager

import (
	"context"
	"net/http"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
)

// PathWake is where a node that holds connections to a sleeping service requests a task.
const PathWake = "/rpc/wake"

// Wake is the body of a request to PathWake.
type Wake struct {
	ServiceID string `json:"serviceID"`
	// Forwarded keeps managers that disagree about the leader from forwarding in a loop.
	Forwarded bool `json:"forwarded,omitempty"`
}

// wake does not wait for an election: the node retries while it holds connections.
func (c *leaderClient) wake(_ http.ResponseWriter, r *http.Request) error {
	var request Wake
	err := decodeRPC(r, &request)
	switch leader, addr, _ := c.store.Leader(); {
	case err != nil:
	case !id.Valid(request.ServiceID):
		err = apierr.Invalid("invalid serviceID: %q", request.ServiceID)
	case leader == c.nodeID:
		err = c.store.Update(r.Context(), func(v *state.View) ([]state.Change, error) {
			return control.PlanWake(v, request.ServiceID, time.Now())
		})
	case leader == "" || request.Forwarded:
		err = apierr.Unavailable("the cluster has no leader")
	default:
		err = c.forwardWake(r.Context(), addr, request.ServiceID)
	}
	return err
}

func (c *leaderClient) forwardWake(ctx context.Context, addr, serviceID string) error {
	err := noderpc.Send(ctx, c.client.Do, noderpc.Post(addr, PathWake, Wake{ServiceID: serviceID, Forwarded: true}))
	if noderpc.IsUnreachable(err) {
		return apierr.Unavailable("forward to the leader: %v", err)
	}
	return err
}
