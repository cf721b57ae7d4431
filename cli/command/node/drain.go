package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/progress"
	"shoal/core/converge"
)

func nodeDrain(s *command.Shell) *command.Command {
	var (
		wait, withData, detach bool
		timeout                time.Duration
		f                      = &command.Flags{}
	)
	f.Toggle(&wait, "wait", "Start replacement tasks first, and wait until the node is empty")
	f.Toggle(&withData, "with-data", "Move the node's volumes to other nodes first, and wait until the node is empty")
	f.Toggle(&detach, "detach,d", "With --with-data, print the IDs of the operations and exit")
	f.Add(&command.Span{P: &timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the drain continues").Def("0 = no timeout")
	return &command.Command{
		Name: "drain", Operands: "[OPTIONS] NODE [NODE...]", Short: "Move all tasks off nodes and stop scheduling on them",
		Long: "Same as 'shoal node update --availability drain' for each node.\n" +
			"With --wait, each replicated task keeps serving until its replacement is running, regardless of update order,\n" +
			"and the command returns when the nodes are empty and the standby copies of their volumes have the last writes.\n" +
			"A task whose volume is on the node waits for the node to return; with failover, it continues on such a copy\n" +
			"if the node goes down. With --with-data, the node is paused,\n" +
			"its volumes and their tasks are moved, and it is drained when all moves have succeeded. What stays is listed.\n" +
			"A CSI disk follows its task, but its local snapshots stay. The driver stops once the node's disks are detached.\n\n" +
			"Exit codes: 0 drained, 1 rejected or failed, 124 timed out, 130 interrupted (the drain continues).",
		Flags: f, Min: 1, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			switch {
			case detach && wait:
				return errors.New("--detach cannot be combined with --wait")
			case withData && len(args) > 1: // the first node's data could move to the second
				return errors.New("--with-data drains one node at a time; pause the others first, so that they receive no data")
			case withData:
				return drainWithData(ctx, s, api, args[0], progress.WaitFlags{Detach: detach, Timeout: timeout})
			}
			warnAboutVolumes(ctx, s, api, args)
			return runNodeDrain(ctx, s, api, args, wait, timeout)
		}),
	}
}

func runNodeDrain(ctx context.Context, s *command.Shell, api *client.Client, refs []string, wait bool, timeout time.Duration) error {
	if !wait {
		change := func(n *swarm.Node) error {
			n.Spec.Availability = swarm.NodeAvailabilityDrain
			return nil
		}
		return updateNodes(ctx, api, refs, change, func(ref string) {
			fmt.Fprintln(s.Out, ref)
			warnAboutBudgets(ctx, s, api, ref, map[string]bool{})
		})
	}
	ids := make([]string, len(refs))
	for i, ref := range refs {
		err := command.Reread(func() (err error) { ids[i], err = drainGently(ctx, api, ref); return err })
		if err != nil {
			return err
		}
	}
	return waitEmpty(ctx, s, api, refs, ids, timeout)
}

// warnAboutVolumes names the services whose data a drain leaves behind.
func warnAboutVolumes(ctx context.Context, s *command.Shell, api *client.Client, refs []string) {
	volumes, volumesErr := api.ListVolumes(ctx, false)
	claims, claimsErr := api.ListClaims(ctx)
	if err := cmp.Or(volumesErr, claimsErr); err != nil {
		fmt.Fprintf(s.Err, "WARNING: cannot tell which volumes stay on the node: %v\n", err)
		return
	}
	for _, v := range volumes {
		onNode := func(ref string) bool {
			return ref != "" && (strings.EqualFold(ref, v.Node) || strings.HasPrefix(v.Location.NodeID, ref))
		}
		replicated := func(slot string) bool { return !strings.HasSuffix(slot, "."+v.Location.NodeID) }
		movable := len(v.Slots) == 0 || slices.ContainsFunc(v.Slots, replicated)
		if v.Location.Driver.Local() && len(v.Services) > 0 && movable && slices.ContainsFunc(refs, onNode) {
			fmt.Fprintf(s.Err, "WARNING: volume %s of service %s stays on node %s; %s. To take it along, run 'shoal volume move %s --to NODE'\n",
				v.Ref, strings.Join(v.Services, ", "), v.Node, fateOfTasks(v, claims), v.Ref)
		}
	}
}

// fateOfTasks says what a drain does to the tasks of a volume that stays.
func fateOfTasks(v volumespec.Volume, claims []volumespec.ClaimStatus) string {
	failsOver := func(c volumespec.ClaimStatus) bool { return v.Claimed && c.Name == v.Name && c.Failover != nil }
	if !slices.ContainsFunc(claims, failsOver) {
		return "its tasks wait for it unless it has on_node_loss: empty, or is unnamed and their container has the label shoal.volume.on-node-loss=empty"
	}
	return "its tasks stop and wait for it. If the node goes down, they fail over only if the standby copy was refreshed " +
		"after they had stopped, which 'shoal node drain --wait' waits for"
}

func drainWithData(ctx context.Context, s *command.Shell, api *client.Client, ref string, w progress.WaitFlags) error {
	id, err := command.NodeRef(ctx, api, ref)
	if err != nil {
		return err
	}
	node, _, err := api.NodeInspectWithRaw(ctx, id)
	if err != nil {
		return err
	}
	began := time.Now()
	operations, err := api.DrainWithData(ctx, node.ID) // the moves, and the drain that follows them
	if err != nil {
		return err
	}
	if err := progress.WaitOperations(ctx, s, api, w, operations...); err != nil || w.Detach {
		return err
	}
	if _, err := warnAboutData(ctx, s, api, node); err != nil {
		return err
	}
	if w.Timeout > 0 {
		w.Timeout = max(w.Timeout-time.Since(began).Truncate(time.Second), time.Second)
	}
	if err := waitEmpty(ctx, s, api, []string{ref}, []string{node.ID}, w.Timeout); err != nil {
		return err
	}
	_, err = warnAboutImages(ctx, s, api, node) // only now have the other nodes fetched those of the moved tasks
	return err
}

// waitEmpty prints each node when it has no tasks left.
func waitEmpty(ctx context.Context, s *command.Shell, api *client.Client, refs, ids []string, timeout time.Duration) error {
	waiting := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	for i, id := range ids {
		left, err := untilEmpty(waiting, s, api, refs[i], id)
		isEmpty := err == nil
		if isEmpty {
			err = untilRefreshed(waiting, s, api, refs[i], id)
		}
		switch {
		case ctx.Err() != nil:
			fmt.Fprintf(s.Err, "Operation continuing in background.\nUse `shoal node ps %s` to check progress.\n", refs[i])
			return &command.ExitError{Code: command.CodeInterrupted}
		case waiting.Err() != nil && isEmpty:
			err = fmt.Errorf("the standby copies of node %s lack the last writes after --wait-timeout %s; "+
				"their refresh continues in background, see 'shoal volume operation ls'", refs[i], timeout)
			return &command.ExitError{Code: command.CodeTimeout, Err: err}
		case waiting.Err() != nil:
			return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("%d tasks are left on node %s after --wait-timeout %s; the drain continues in background, see 'shoal node ps %s', and 'shoal why TASK' for pending tasks", left, refs[i], timeout, refs[i])}
		case err != nil:
			return err
		}
		fmt.Fprintln(s.Out, refs[i])
	}
	return nil
}

// drainGently returns the node's ID.
func drainGently(ctx context.Context, api *client.Client, ref string) (string, error) {
	id, err := command.NodeRef(ctx, api, ref)
	if err != nil {
		return "", err
	}
	node, _, err := api.NodeInspectWithRaw(ctx, id)
	if err != nil {
		return "", err
	}
	return node.ID, api.DrainNode(ctx, node)
}

// untilEmpty waits until no task runs, or is to run, on a node. It returns how
// many were left when it was last seen.
func untilEmpty(ctx context.Context, s *command.Shell, api *client.Client, ref, id string) (left int, err error) {
	warned, asked := map[string]bool{}, time.Time{}
	err = progress.Until(ctx, func(ctx context.Context) (bool, error) {
		tasks, err := api.TaskList(ctx, swarm.TaskListOptions{Filters: filters.NewArgs(filters.Arg("node", id))})
		if err != nil || alive(tasks) == 0 {
			return true, err
		}
		if alive(tasks) != left {
			left = alive(tasks)
			fmt.Fprintf(s.Err, "%s: %d tasks left\n", ref, left)
		}
		if time.Since(asked) >= time.Second {
			asked = time.Now()
			warnAboutBudgets(ctx, s, api, id, warned)
		}
		return false, nil
	})
	return left, err
}

// untilRefreshed waits until the standby copies of an empty node's volumes have the last writes.
// A failed refresh does not fail the drain, because the leader promotes no such copy.
func untilRefreshed(ctx context.Context, s *command.Shell, api *client.Client, ref, id string) error {
	shown := map[string]bool{}
	show := func(line string) {
		if !shown[line] {
			fmt.Fprintln(s.Err, line)
		}
		shown[line] = true
	}
	return progress.Until(ctx, func(ctx context.Context) (bool, error) {
		status, err := api.InspectMaintenance(ctx, id)
		if errdefs.IsPermissionDenied(err) {
			return true, nil // the token may not ask
		}
		isDone := true
		for _, v := range status.Volumes {
			if v.Refreshing {
				isDone = false
				show(fmt.Sprintf("%s: refreshing the standby copy of volume %s", ref, v.Ref))
			}
			if v.RefreshError != "" {
				show(fmt.Sprintf("WARNING: the standby copy of volume %s lacks the last writes, so its tasks wait for node %s: %s", v.Ref, ref, v.RefreshError))
			}
		}
		return isDone, err
	})
}

// alive counts tasks that have not ended.
func alive(tasks []swarm.Task) (n int) {
	for _, t := range tasks {
		if !converge.TaskOf(t).State.Terminal() {
			n++
		}
	}
	return n
}
