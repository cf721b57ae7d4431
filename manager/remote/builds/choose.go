package builds

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/internal/apierr"
	"shoal/internal/docker/platform"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func isBuilder(n *state.Node) bool { return n.Spec.Labels[imagespec.BuilderLabel] == "true" }
func isManager(n *state.Node) bool { return n.Spec.Role == swarm.NodeRoleManager }

// architectureOf returns that of a node as images name it.
func architectureOf(n *state.Node) string {
	return platform.Architecture(n.Description.Platform.Architecture)
}

// chooseBuilder returns the node that builds for a stack: one with the label, or if none has it, a manager.
// Without a platform, the architecture is that of the manager self.
func chooseBuilder(v *state.View, self *state.Node, stack, wanted string) (*state.Node, error) {
	nodes := slices.Collect(v.Nodes())
	isCandidate := isManager
	if slices.ContainsFunc(nodes, isBuilder) {
		isCandidate = isBuilder
	}
	architecture := architectureOf(self)
	if wanted != "" {
		parsed, err := platform.Parse(wanted)
		if err != nil {
			return nil, apierr.Invalid("invalid platform %.80q: use OS/ARCH[/VARIANT], such as linux/arm64", wanted)
		}
		architecture = parsed.Architecture
	}
	var reasons []string
	for _, n := range rank(nodes, stack) {
		if !isCandidate(n) {
			continue
		}
		reason := unfit(n, architecture)
		if reason == "" {
			return n, nil
		}
		reasons = append(reasons, n.Description.Hostname+" "+reason)
	}
	return nil, apierr.Precondition("no builder for linux/%s is ready: %s; set the service's platform, or add one with 'shoal node update --label-add %s=true NODE'",
		architecture, strings.Join(query.Bounded(reasons), ", "), imagespec.BuilderLabel)
}

func unfit(n *state.Node, architecture string) string {
	switch {
	case n.Status.State != swarm.NodeStateReady:
		return "is " + string(n.Status.State)
	case architectureOf(n) != architecture:
		return "is " + architectureOf(n)
	}
	return ""
}

// rank orders nodes for a stack. All managers get the same order without storing it, so a stack returns to the node that
// has its cache, and stacks spread over the nodes. A drained node comes last, because it may be shut down soon.
func rank(nodes []*state.Node, stack string) []*state.Node {
	key := func(n *state.Node) string {
		sum := sha256.Sum256([]byte(stack + "/" + n.ID))
		if n.Spec.Availability == swarm.NodeAvailabilityDrain {
			return "1" + string(sum[:])
		}
		return "0" + string(sum[:])
	}
	return slices.SortedFunc(slices.Values(nodes), func(a, b *state.Node) int { return strings.Compare(key(a), key(b)) })
}

// chooseKeeper returns the manager that keeps a second copy of a stack's built images, or nil.
func chooseKeeper(v *state.View, builderID, stack string) *state.Node {
	for _, n := range rank(slices.Collect(v.Nodes()), stack) {
		if isManager(n) && n.ID != builderID && n.Status.State == swarm.NodeStateReady {
			return n
		}
	}
	return nil
}
