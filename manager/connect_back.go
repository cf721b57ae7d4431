package manager

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/net/wire"
	"shoal/manager/authz"
)

const (
	// PathConnectToManager is where a manager asks any node to connect to its next address.
	PathConnectToManager = "/rpc/connect-to-manager"
	// PathConnectToWorker is where a worker asks a manager for the same.
	PathConnectToWorker = "/rpc/connect-to-worker"
	// ConnectBackTime bounds that connection.
	ConnectBackTime = 4 * time.Second
)

// ConnectBackRequest is the body of both calls.
type ConnectBackRequest struct {
	Addr string
}

// ConnectBackResponse reveals only whether the caller itself is at the address.
type ConnectBackResponse struct {
	Reached bool
}

// ConnectBack returns the handler of both calls. dial verifies the identity of the node.
func ConnectBack(dial func(ctx context.Context, nodeID, addr string) (net.Conn, error)) http.HandlerFunc {
	return wire.HandleJSON(func(w http.ResponseWriter, r *http.Request) (response ConnectBackResponse, _ error) {
		var request ConnectBackRequest
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<10)).Decode(&request); err != nil {
			return response, apierr.Invalid("invalid JSON request: %v", err)
		}
		if dial == nil {
			return response, apierr.NotImplemented("this manager connects to no node")
		}
		ctx, cancel := context.WithTimeout(r.Context(), ConnectBackTime)
		defer cancel()
		conn, err := dial(ctx, authz.CallerOf(ctx).Name, request.Addr)
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		response.Reached = err == nil
		return response, nil
	})
}
