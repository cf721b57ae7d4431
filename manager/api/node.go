package api

import (
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/scheduler"
	"shoal/raftstore/state"
)

func (a *API) listNodes(w http.ResponseWriter, r *http.Request) error {
	f, err := parseFilters(r, "id", "label", "membership", "name", "node.label", "role")
	if err != nil {
		return err
	}
	roles, err := enumFilter(f, "role", "worker", "manager")
	if err != nil {
		return err
	}
	memberships, err := enumFilter(f, "membership", "accepted", "pending")
	if err != nil {
		return err
	}
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	e := a.explainer()
	return writeList(w, func(yield func(*api.Node) bool) {
		for n := range nodesFiltered(v, f, roles, memberships) {
			out := e.NodeSummary(n)
			if !yield(&out) {
				return
			}
		}
	})
}

func nodesFiltered(v *state.View, f filter, roles, memberships []string) iter.Seq[*state.Node] {
	return func(yield func(*state.Node) bool) {
		if len(memberships) > 0 && !slices.Contains(memberships, "accepted") {
			return // nobody waits for admission: a token admits at once
		}
		for n := range byPrefixes(f.values("id"), v.NodesByPrefix) {
			if !f.prefix("name", n.Description.Hostname) || !f.labels("label", n.Description.Engine.Labels) ||
				!f.labels("node.label", n.Spec.Labels) || len(roles) > 0 && !slices.Contains(roles, string(n.Spec.Role)) {
				continue
			}
			if !yield(n) {
				return
			}
		}
	}
}

// enumFilter returns the values of a filter that has only some, in lower
// case. An empty value is no restriction.
func enumFilter(f filter, key string, allowed ...string) (values []string, err error) {
	for _, v := range f.values(key) {
		switch lower := strings.ToLower(v); {
		case v == "":
		case slices.Contains(allowed, lower):
			values = append(values, lower)
		default:
			return nil, failed("Invalid %s filter: '%s'", key, v)
		}
	}
	return values, nil
}

func (a *API) inspectNode(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	n, err := findNode(v, r.PathValue("id"))
	if err != nil {
		return err
	}
	return writeJSON(w, a.explainer().NodeDetail(v, n))
}

// NodeSummary returns a node for a list, with a pending role change in its message.
func (e Explainer) NodeSummary(n *state.Node) api.Node {
	out := presentNode(n, e.Peers)
	addMessage(&out.Node, e.roleText(n))
	return out
}

// NodeDetail adds the voting state and resource shortages to NodeSummary.
func (e Explainer) NodeDetail(v *state.View, n *state.Node) api.Node {
	out := e.NodeSummary(n)
	vote, _ := voteText(v, n, e.Peers)
	addMessage(&out.Node, vote)
	addMessage(&out.Node, shortageText(scheduler.Shortages(v, n)))
	return out
}

func addMessage(n *swarm.Node, text string) {
	if n.Status.Message != "" && text != "" {
		text = "; " + text
	}
	n.Status.Message += text
}

// roleText says that a node does not have the role yet that it should have.
func (e Explainer) roleText(n *state.Node) string {
	waits := e.RoleWaits(n.ID)
	if waits == "" {
		return ""
	}
	return fmt.Sprintf("role change to %s is pending: %s", n.Spec.Role, waits)
}

// shortageText says what a node has less of than its tasks have reserved.
func shortageText(all []scheduler.Shortage) string {
	var parts []string
	for _, s := range all {
		text := func(n int64) string { return fmt.Sprint(n) }
		switch s.Kind {
		case "memory":
			text = memoryText
		case "CPUs":
			text = cpuText
		}
		parts = append(parts, fmt.Sprintf("%s of %s %s", text(s.Reserved), text(s.Has), s.Kind))
	}
	if len(parts) == 0 {
		return ""
	}
	return "task reservations exceed node capacity: " + strings.Join(parts, ", ")
}

func (a *API) updateNode(w http.ResponseWriter, r *http.Request) error {
	var spec swarm.NodeSpec
	body, err := readJSON(w, r, &spec)
	if err != nil {
		return err
	}
	version, err := versionParam(r, "node")
	if err != nil {
		return err
	}
	if err := validateNode(spec); err != nil {
		return err
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	gentle, err := startFirstParam(r, spec)
	if err != nil {
		return err
	}
	ref, peers := r.PathValue("id"), a.config.Peers()
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := planNodeUpdate(v, ref, version, spec, gentle, peers)
		return changes, outcome{status: http.StatusOK}, err
	})
}

// startFirstParam says how a node is to be drained; nil: as it is, or as each
// service says.
func startFirstParam(r *http.Request, spec swarm.NodeSpec) (*bool, error) {
	if !r.URL.Query().Has("startFirst") {
		return nil, nil
	}
	first, err := boolParam(r, "startFirst")
	if err == nil && first && spec.Availability != swarm.NodeAvailabilityDrain {
		err = invalid("startFirst requires Availability drain, not %q", spec.Availability)
	}
	return &first, err
}

func validateNode(spec swarm.NodeSpec) error {
	switch spec.Role {
	case swarm.NodeRoleWorker, swarm.NodeRoleManager:
	default:
		return invalid("invalid Role: %q", spec.Role)
	}
	switch spec.Availability {
	case swarm.NodeAvailabilityActive, swarm.NodeAvailabilityPause, swarm.NodeAvailabilityDrain:
	default:
		return invalid("invalid Availability: %q", spec.Availability)
	}
	for k := range spec.Labels {
		if k == "" {
			return invalid("invalid Labels: a label needs a key")
		}
	}
	return nil
}

// planNodeUpdate replaces a node's spec. A change of role is a wish here: the
// node is made a manager, or is taken out of the consensus, afterwards.
func planNodeUpdate(v *state.View, ref string, version uint64, spec swarm.NodeSpec, startFirst *bool, peers []Peer) ([]state.Change, error) {
	old, err := findNode(v, ref)
	if err != nil {
		return nil, err
	}
	if old.Spec.Role == swarm.NodeRoleManager && spec.Role == swarm.NodeRoleWorker {
		if err := checkDemotion(v, old, peers); err != nil {
			return nil, err
		}
	}
	if version != old.Version.Index {
		return nil, outOfSequence()
	}
	n := *old
	n.Spec, n.Role = spec, old.CurrentRole()
	if startFirst != nil {
		n.StartFirst = *startFirst
	}
	n.StartFirst = n.StartFirst && spec.Availability == swarm.NodeAvailabilityDrain
	return []state.Change{state.Put(&n)}, nil
}

// checkDemotion refuses to demote the last manager, and one without whom those
// that remain have no quorum.
func checkDemotion(v *state.View, n *state.Node, peers []Peer) error {
	others := 0
	for o := range v.Nodes() {
		if o.ID != n.ID && o.Spec.Role == swarm.NodeRoleManager {
			others++
		}
	}
	if others == 0 {
		return rpcPrecondition("attempting to demote the last manager of the swarm: promote another node first")
	}
	if !slices.ContainsFunc(peers, func(p Peer) bool { return p.NodeID == n.ID }) {
		return nil // not a member yet
	}
	members, reachable := 0, 0
	for _, p := range peers {
		peer := v.Node(p.NodeID)
		if p.NodeID == n.ID || peer != nil && peer.Spec.Role != swarm.NodeRoleManager {
			continue // on its way out
		}
		if p.Standby && !p.answers() {
			continue // one that answers gets a vote if it is needed
		}
		members++
		if p.answers() {
			reachable++
		}
	}
	if need := members/2 + 1; reachable < need {
		return rpcPrecondition("can't remove member from the raft: this would result in a loss of quorum: of the %d remaining managers only %d are reachable and %d are required. Restart or demote the unreachable managers first", members, reachable, need)
	}
	return nil
}

// looseBool is how the engine reads a flag: anything but a few words for no
// means yes.
func looseBool(r *http.Request, name string) bool {
	switch strings.ToLower(strings.TrimSpace(r.URL.Query().Get(name))) {
	case "", "0", "no", "false", "none":
		return false
	}
	return true
}
