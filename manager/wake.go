package manager

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/id"
	"shoal/manager/control"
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
func (m *Manager) wake(w http.ResponseWriter, r *http.Request) {
	var request Wake
	err := decodeRPC(r, &request)
	switch leader, addr, _ := m.store.Leader(); {
	case err != nil:
	case !id.Valid(request.ServiceID):
		err = apierr.Invalid("invalid serviceID: %q", request.ServiceID)
	case leader == m.nodeID:
		err = m.store.Update(r.Context(), func(v *state.View) ([]state.Change, error) {
			return control.PlanWake(v, request.ServiceID, time.Now())
		})
	case leader == "" || request.Forwarded:
		err = apierr.Unavailable("the cluster has no leader")
	default:
		err = m.forwardWake(r.Context(), addr, request.ServiceID)
	}
	if err != nil {
		httperr.Write(w, err)
	}
}

func (m *Manager) forwardWake(ctx context.Context, addr, serviceID string) error {
	body, err := json.Marshal(Wake{ServiceID: serviceID, Forwarded: true})
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+addr+PathWake, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := m.client.Do(r)
	if err != nil {
		return apierr.Unavailable("forward to the leader: %v", err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status is enough
	return httperr.Parse(response.StatusCode, text)
}
