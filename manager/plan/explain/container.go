package explain

import (
	"context"
	"fmt"
	"strings"

	"shoal/api/runspec"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxLine is as much of a line of output as a person reads, in bytes.
const maxLine = 400

// hear adds what the container tells that out is about. A node that does not
// answer costs a line.
func (e Explainer) hear(ctx context.Context, v *state.View, out *finding) {
	t := out.about
	if t == nil || t.Status.ContainerID == "" || t.NodeID == "" || e.Witness == nil {
		return
	}
	said := e.Witness(ctx, t)
	said.Task = runspec.ContainerName(query.TaskName(v, t), t.Status.Container)
	for i, line := range said.Output {
		said.Output[i] = plain.Line(line, maxLine)
	}
	for i := range said.Health {
		c := &said.Health[i]
		c.Output = strings.Join(plain.Lines(c.Output, maxLine), "\n")
	}
	if said.OOM {
		out.Evidence = append(out.Evidence, fmt.Sprintf("the kernel killed processes in task %s: out of memory", said.Task))
	}
	out.Container = &said
}
