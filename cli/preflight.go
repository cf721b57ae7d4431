package cli

import (
	"context"
	"fmt"

	"shoal/node"
	"shoal/overlay/check"
)

// reportPreflight warns of what will not work on a host that has just become a
// node. The daemon runs the checks, because it may be on another machine.
func (s *shell) reportPreflight(ctx context.Context) {
	var found []check.Finding
	if s.getJSON(ctx, node.PreflightPath, &found) != nil {
		return // an older daemon
	}
	for _, f := range found {
		if f.Level == check.Bad || f.Level == check.Warn && (f.Check == "mtu" || f.Check == "forwarding") {
			fmt.Fprintf(s.err, "WARNING: preflight check %q: %s\n  To fix it: %s\n", f.Check, f.Detail, f.Remedy)
		}
	}
}
