package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"

	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/manager"
	"shoal/node/statedir"
)

// maxManagers is far above what a list of managers takes.
const maxManagers = 64 << 10

// summoned takes in where the managers are, from one of them, while this node
// has no session with any. In a session it learns that anyway, unless that is with
// managers who were given up: those of a later era count before all others.
func (m *member) summoned(w http.ResponseWriter, r *http.Request) error {
	era, err := eraOf(r)
	if err != nil {
		return apierr.Invalid("%v", err)
	}
	own := m.era()
	if era < own {
		return apierr.Conflict("stale manager: this node is at recovery epoch %d, the caller at %d", own, era)
	}
	var list []pki.Manager
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxManagers)).Decode(&list); err != nil {
		return apierr.Invalid("invalid JSON request: %v", err)
	}
	for _, peer := range list {
		if _, _, err := net.SplitHostPort(peer.Addr); err != nil || peer.NodeID == "" {
			return apierr.Invalid("manager %q at %q: expected a node id and HOST:PORT", peer.NodeID, peer.Addr)
		}
	}
	m.mu.Lock()
	session := m.session
	m.mu.Unlock()
	if session && era == own || len(list) == 0 {
		return nil
	}
	m.log.Info("received updated manager addresses", "managers", len(list))
	m.remember(func(r *statedir.Record) { setManagers(r, list) })
	m.enter(era)
	return nil
}

// eraOf is the era of the cluster that a manager calls from.
func eraOf(r *http.Request) (uint64, error) {
	era, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get(manager.ParamEra), "0"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", manager.ParamEra, err)
	}
	return era, nil
}
