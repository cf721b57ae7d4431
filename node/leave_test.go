package node

import (
	"strings"
	"testing"

	"github.com/containerd/errdefs"
)

// Swarm's clients match the status, which is 503, and how the message begins.
func TestAManagerThatLeavesHearsWhatThatCosts(t *testing.T) {
	const (
		last   = "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message."
		demote = "To leave safely, first run `shoal node demote m1` on another manager."
	)
	for _, c := range []struct {
		voters, reachable int
		says, step        string
	}{
		{1, 1, last, ""},
		{2, 2, "leaves 1 managers out of 2. Without a Raft quorum", demote},
		{2, 1, "leaves 0 managers out of 2. Without a Raft quorum", demote},
		{3, 3, "as a manager. The only way to restore", demote},
		{3, 2, "leaves 1 managers out of 3. Without a Raft quorum", demote},
		{5, 4, "as a manager. The only way to restore", demote},
		{5, 3, "leaves 2 managers out of 5. Without a Raft quorum", demote},
		{0, 0, "Doing so may lose the consensus of your cluster. The only way to restore", demote}, // its manager does not run
	} {
		err := managerStays("m1", c.voters, c.reachable)
		text := err.Error()
		if !errdefs.IsUnavailable(err) || !strings.HasPrefix(text, "You are attempting to leave the swarm on a node that is participating as a manager. ") ||
			!strings.Contains(text, c.says) || !strings.HasSuffix(text, c.step) || !strings.Contains(text, "`--force` to ") {
			t.Errorf("%d of %d managers: %v", c.reachable, c.voters, err)
		}
	}
}
