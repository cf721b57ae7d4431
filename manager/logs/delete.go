package logs

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"shoal/api/tasklog"
	"shoal/internal/apierr"
	"shoal/internal/dockerlog"
	"shoal/internal/httperr"
	"shoal/internal/noderpc"
	"shoal/internal/wire"
	"shoal/manager/authz"
	"shoal/manager/binding"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Delete answers DELETE /shoal/v1/logs, which deletes the saved logs of a stack that is gone or being removed.
func (l *Logs) Delete(w http.ResponseWriter, r *http.Request) {
	stack := r.URL.Query().Get("stack")
	if err := l.checkDeletion(r.Context(), stack); err != nil {
		httperr.Write(w, err)
		return
	}
	v := l.Store.View()
	nodes := noderpc.Fanout[*state.Node]{Nodes: slices.Collect(v.Nodes()), Down: binding.Down, Timeout: dockerlog.IdleTime}
	replies := noderpc.Each(r.Context(), nodes, func(ctx context.Context, n *state.Node) (struct{}, error) {
		return struct{}{}, noderpc.Send(ctx, l.Call, noderpc.Post(n.ID, tasklog.DeletePath, tasklog.Deletion{Stack: stack}))
	})
	var deleted tasklog.Deleted
	for i, reply := range replies {
		if reply.Err != nil && !noderpc.IsUnsupported(reply.Err) {
			warning := fmt.Sprintf("node %s keeps the saved logs of stack %s until they expire: %v", query.NodeName(v, nodes.Nodes[i].ID), stack, reply.Err)
			deleted.Warnings = append(deleted.Warnings, warning)
		}
	}
	wire.WriteJSON(w, deleted)
}

func (l *Logs) checkDeletion(ctx context.Context, stack string) error {
	if stack == "" {
		return apierr.Invalid("specify the stack whose logs are to be deleted")
	}
	if rights := authz.CallerOf(ctx).Rights; rights != nil && !rights.CanDeploy(stack) {
		return apierr.Denied("deleting the logs of stack %s requires the role deployer for it", stack)
	}
	wait, cancel := context.WithTimeout(ctx, 4*patience) // a follower may not have heard of the removal yet
	defer cancel()
	for {
		changed := l.Store.Changed()
		v := l.Store.View()
		if record := v.Stack(stack); !v.HasStack(stack) || record != nil && record.Going() {
			return nil
		}
		select {
		case <-changed:
		case <-wait.Done():
			return apierr.Conflict("stack %[1]s exists; 'shoal stack rm --volumes %[1]s' removes it with its volumes and logs", stack)
		}
	}
}
