package manager

import (
	"net/http"

	"shoal/internal/httperr"
	"shoal/internal/wakeup"
	"shoal/internal/wire"
)

// PathRefill is where a manager says that it has no log, because it is new or has lost
// its own. The leader answers with a raftstore.Admission: with that the manager may
// begin with an empty one.
const PathRefill = "/rpc/refill"

// refill admits the calling manager. One that had a vote is out of the consensus then.
// Since its node is still to be a manager, it is added again at once, and has a vote
// when it has caught up: see membership.
func (m *membership) refill(w http.ResponseWriter, r *http.Request) {
	nodeID, _, _ := identity(r) // authorize has seen to it
	admission, removed, err := m.store.Admit(r.Context(), nodeID)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	if removed {
		m.log.Warn("resynchronizing a manager that lost its Raft log", "node", nodeID)
		wakeup.Send(m.emptied)
	}
	wire.WriteJSON(w, admission)
}
