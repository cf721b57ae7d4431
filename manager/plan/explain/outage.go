package explain

import (
	"fmt"
	"time"

	"shoal/raftstore/state"
)

// explainStranded explains a task that keeps its place on a node that is down.
func explainStranded(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	if !v.Stranded(t) {
		return false
	}
	why.Cause = fmt.Sprintf("node %s is down; the task gets no traffic, and is kept until the node returns or a replacement has a node", v.Hostname(t.NodeID))
	if at := v.ReplaceAt(t); at.After(now) {
		why.Cause = fmt.Sprintf("node %s is down; the task gets no traffic, and is replaced in %s unless the node returns (replace_after)",
			v.Hostname(t.NodeID), at.Sub(now).Round(time.Second))
		why.RetryAt = &at
	}
	lateNode(v, t, why)
	return true
}
