package logs

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/api/tasklog"
	"shoal/api/timeline"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/docker/dockerlog"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager/authz"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// maxStackBytes bounds the audit record of a deletion.
const maxStackBytes = 255

// Delete answers DELETE /shoal/v1/logs, which deletes the saved logs of a stack that is gone or being removed.
func (l *Logs) Delete(w http.ResponseWriter, r *http.Request) {
	deletion, err := l.parseDeletion(r)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	caller := authz.CallerOf(r.Context())
	if (resolver{rights: caller.Rights}).isAdmin() {
		deletion.StackCreatedAt = time.Time{} // an admin reads the logs of earlier stacks under this name too
	} else if deletion.StackCreatedAt.IsZero() {
		wire.WriteJSON(w, tasklog.Deleted{Warnings: []string{"only an admin can delete the saved logs of a stack that was removed earlier, or that has no revisions"}})
		return
	}
	deleted := l.deleteOnNodes(r.Context(), deletion)
	mayHaveDeleted := deleted.Found || len(deleted.Warnings) > 0
	if mayHaveDeleted {
		l.Audit(state.Audit{
			Who: audit.Author(r), Call: r.Method + " " + r.URL.Path, Action: "deleted the saved logs of stack " + deletion.Stack,
			Topic: timeline.Change, Stacks: []string{deletion.Stack},
		})
	}
	wire.WriteJSON(w, deleted)
}

func (l *Logs) deleteOnNodes(ctx context.Context, deletion tasklog.Deletion) (deleted tasklog.Deleted) {
	const maxResponseBytes = 1 << 10
	v := l.Store.View()
	nodes := noderpc.Fanout[*state.Node]{Nodes: slices.Collect(v.Nodes()), Down: binding.Down, Timeout: dockerlog.IdleTime}
	replies := noderpc.Each(ctx, nodes, func(ctx context.Context, n *state.Node) (tasklog.Deleted, error) {
		return noderpc.Call[tasklog.Deleted](ctx, l.Call, noderpc.Post(n.ID, tasklog.DeletePath, deletion), maxResponseBytes)
	})
	for i, reply := range replies {
		deleted.Found = deleted.Found || reply.Value.Found
		if reply.Err != nil {
			warning := fmt.Sprintf("node %s keeps its saved logs of stack %s until they expire, or an admin repeats this command: %v",
				query.NodeName(v, nodes.Nodes[i].ID), deletion.Stack, reply.Err)
			deleted.Warnings = append(deleted.Warnings, warning)
		}
	}
	return deleted
}

func (l *Logs) parseDeletion(r *http.Request) (d tasklog.Deletion, err error) {
	d.Stack = r.FormValue("stack")
	if d.Stack == "" {
		return d, apierr.Invalid("specify the stack whose logs are to be deleted")
	}
	if len(d.Stack) > maxStackBytes {
		return d, apierr.Invalid("invalid stack %.60q: a name has at most %d bytes", d.Stack, maxStackBytes)
	}
	if text := r.FormValue("created-at"); text != "" {
		if d.StackCreatedAt, err = time.Parse(time.RFC3339Nano, text); err != nil {
			return d, apierr.Invalid("invalid created-at %.60q: use the CreatedAt of the stack", text)
		}
	}
	if rights := authz.CallerOf(r.Context()).Rights; rights != nil && !rights.CanDeploy(d.Stack) {
		return d, apierr.Denied("deleting the logs of stack %s requires the role deployer for it", d.Stack)
	}
	return d, l.awaitRemoval(r.Context(), d.Stack)
}

func (l *Logs) awaitRemoval(ctx context.Context, stack string) error {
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
