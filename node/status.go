package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api"
	"shoal/api/access"
	"shoal/core/assignment"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/node/statedir"
)

func (n *Node) status(w http.ResponseWriter, r *http.Request) {
	rights := authz.CallerOf(r.Context()).Rights
	findings := n.health(func(mgr *manager.Manager) []api.Finding { return mgr.Status(r.Context(), rights) })
	wire.WriteJSON(w, slices.Concat(findings, n.leaseHealth(rights), n.taskHealth(rights), n.pathHealth(), []api.Finding{n.engineHealth(r.Context())}))
}

func (n *Node) problems(_ http.ResponseWriter, r *http.Request) ([]api.Problem, error) {
	mgr, err := n.backupManager()
	if err != nil {
		return nil, err
	}
	return mgr.Problems(authz.CallerOf(r.Context()).Rights)
}

// leaseHealth names the services that this node has stopped on its own. No manager may know of that yet.
func (n *Node) leaseHealth(rights *access.Rights) []api.Finding {
	m, _ := n.current()
	if m == nil {
		return nil
	}
	m.mu.Lock()
	stoppedByLease := m.stoppedByLease
	m.mu.Unlock()
	if stoppedByLease == nil {
		return nil
	}
	var names []string
	for _, s := range stoppedByLease() {
		if rights == nil || rights.Covers(s.Stack) {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []api.Finding{{
		Check: "leases", Level: api.Warn, Detail: "stopped on this node because their leases expired: " + strings.Join(names, ", "),
		Remedy: "reconnect this node to a leader; the services then start automatically, unless they have failed over",
	}}
}

// taskHealth names the services whose tasks have ended on a node without a session.
func (n *Node) taskHealth(rights *access.Rights) (findings []api.Finding) {
	m, _ := n.current()
	if m == nil {
		return nil
	}
	w := m.runningWorker.Load()
	if w == nil || m.hasSession() {
		return nil
	}
	for _, s := range w.StoppedServices() {
		if rights == nil || rights.Covers(s.Stack) {
			findings = append(findings, api.Finding{
				Check: "tasks", Level: api.Warn, Detail: fmt.Sprintf("a task of service %s is not running: %s", s.Name, s.Reason),
				Remedy: "reconnect this node to a leader, which then applies the service's restart policy",
			})
		}
	}
	return findings
}

// pathHealth is for workers, which have no list of problems.
func (n *Node) pathHealth() []api.Finding {
	m, _ := n.current()
	if m == nil || m.role() == pki.RoleManager || !m.hasSession() {
		return nil
	}
	if w := m.runningWorker.Load(); w == nil || !w.HasLostManagers() {
		return nil
	}
	return []api.Finding{{
		Check: "network", Level: api.Warn, Detail: "container traffic between this node and the managers is lost",
		Remedy: "run `shoal problems` on a manager, which names the UDP port to allow",
	}}
}

func (n *Node) engineHealth(ctx context.Context) api.Finding {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var v struct{ Version string }
	if err := n.engine.Get(ctx, "/version", &v); err != nil {
		return api.Finding{Check: "engine", Level: api.Bad, Detail: err.Error(), Remedy: "start the Docker Engine; this node's tasks are rescheduled while it is down"}
	}
	return api.Finding{Check: "engine", Level: api.OK, Detail: strings.TrimSpace("connected to Docker Engine " + v.Version)}
}

// health is all that this daemon knows of itself and its cluster.
func (n *Node) health(ofManager func(*manager.Manager) []api.Finding) []api.Finding {
	m, failure := n.current()
	bad := func(detail, remedy string) api.Finding {
		return api.Finding{Check: "node", Level: api.Bad, Detail: detail, Remedy: remedy}
	}
	switch {
	case m == nil:
		return []api.Finding{bad("not part of a cluster", "run `shoal init` to create a cluster or `shoal join` to join one")}
	case errors.Is(failure, statedir.ErrLocked):
		return []api.Finding{bad("locked: the manager is unavailable, and no container is started or restarted", "run `shoal unlock`; `shoal unlock-key` on another manager prints the key")}
	}
	r := m.record.Load()
	found := []api.Finding{{Check: "node", Level: api.OK, Detail: fmt.Sprintf("%s %s of cluster %s, version %s", m.role(), r.NodeID, r.ClusterID, n.cfg.Version)}}
	if failure != nil {
		found[0] = bad(failure.Error(), failureRemedy(failure))
	}
	found = append(found, m.addressHealth()...)
	if mgr := m.manager(); mgr != nil {
		found = append(found, ofManager(mgr)...)
	}
	return append(found, m.sessionHealth(), m.certificateHealth())
}

func failureRemedy(err error) string {
	switch {
	case errdefs.IsPermissionDenied(err):
		return "if this node was removed from the cluster, run `shoal leave --force` and join again; otherwise check the daemon log"
	case errdefs.IsConflict(err):
		return "if the daemon has just restarted, wait a few seconds for its previous session to expire; otherwise check the daemon log"
	}
	return "check the daemon log; startup is retried automatically"
}

func (m *member) sessionHealth() api.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.session {
		return api.Finding{Check: "session", Level: api.OK, Detail: "connected to a manager"}
	}
	var at []string
	for _, known := range m.managers() {
		at = append(at, known.Addr)
	}
	return api.Finding{
		Check: "session", Level: api.Bad,
		Detail: "not connected to a manager: this node restarts its own tasks where that is safe; they are rescheduled if it is marked down",
		Remedy: "check that the cluster has a leader and that this node can reach a manager: " + strings.Join(at, ", ") +
			"; if they have moved, run `shoal node update --manager-addr ADDRESS self`",
	}
}

func (m *member) certificateHealth() api.Finding {
	c := m.credential.Load()
	if c == nil {
		return api.Finding{Check: "certificate", Level: api.Bad, Detail: "not loaded yet", Remedy: "check the daemon log"}
	}
	leaf := c.Leaf()
	f := api.Finding{Check: "certificate", Level: api.OK, Detail: "valid until " + leaf.NotAfter.UTC().Format(time.RFC3339)}
	switch left := time.Until(leaf.NotAfter); {
	case left < 0:
		f.Level, f.Detail = api.Bad, "expired on "+leaf.NotAfter.UTC().Format(time.RFC3339)
		f.Remedy = "check the system clock; the certificate is renewed automatically when a manager is reachable"
	case assignment.Validity{NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}.RenewalOverdue(time.Now()):
		f.Level, f.Remedy = api.Warn, "renewal is overdue: check the daemon log"
	}
	return f
}

func (m *member) certificateValidity(http.ResponseWriter, *http.Request) (assignment.Validity, error) {
	leaf := m.credential.Load().Leaf() // the connection of this request has needed it
	return assignment.Validity{NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}, nil
}

// livez says that nothing in the daemon is stuck for good, so that a restart would
// not help: it goes through the locks that everything needs.
func (n *Node) livez(w http.ResponseWriter, _ *http.Request) {
	if m, _ := n.current(); m != nil && m.role() == pki.RoleManager {
		if mgr := m.manager(); mgr != nil {
			mgr.Count()
		}
	}
	fmt.Fprintln(w, "ok")
}

// readyz says whether this node can do its part: in a cluster, served by a
// manager, and on a manager with a leader in sight. If not, it says what is wrong
// and what to do.
func (n *Node) readyz(w http.ResponseWriter, _ *http.Request) {
	var wrong []string
	for _, f := range n.health((*manager.Manager).Readiness) {
		if f.Level == api.Bad {
			wrong = append(wrong, fmt.Sprintf("%s: %s\n  %s", f.Check, f.Detail, f.Remedy))
		}
	}
	if len(wrong) > 0 {
		http.Error(w, strings.Join(wrong, "\n"), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}
