package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/cli/command"
	"shoal/cli/workflow/provision/plan"
)

// replaceLostNodes gives the named hosts the labels of the nodes that have not reconnected, and removes those.
// A node that does reconnect keeps its volumes, which are newer than their backups.
func (f *formation) replaceLostNodes(ctx context.Context) error {
	cluster, err := f.manager.InspectSwarm(ctx)
	if err != nil || !cluster.Rebuilding {
		return err
	}
	var lost, added []plan.Member
	err = f.await(ctx, "the old nodes to reconnect or to be marked down", func(ctx context.Context) error {
		members, err := listAllMembers(ctx, f.manager)
		if err != nil {
			return err
		}
		added = f.namedMembers(members)
		lost = slices.DeleteFunc(members, func(m plan.Member) bool { return m.Ready || !m.CreatedAt.Before(cluster.RestoredAt) })
		if i := slices.IndexFunc(lost, func(m plan.Member) bool { return !m.Down }); i >= 0 {
			return fmt.Errorf("node %s is neither", lost[i].Hostname)
		}
		return nil
	})
	if err != nil {
		return err
	}
	// Removals follow all labels, so either the assignment is the same as in an earlier run, or that has stored it.
	isPending := slices.ContainsFunc(lost, func(m plan.Member) bool { return !plan.IsReplaced(m, added) })
	if isPending {
		if err := f.takeOver(ctx, plan.Replace(lost, added)); err != nil {
			return err
		}
	}
	for _, m := range lost {
		if err := f.manager.NodeRemove(ctx, m.ID, swarm.NodeRemoveOptions{}); err != nil {
			return fmt.Errorf("remove the lost node %s: %w", m.Hostname, err)
		}
	}
	return nil
}

// namedMembers are in the order of the command line.
func (f *formation) namedMembers(members []plan.Member) (named []plan.Member) {
	for _, h := range f.named {
		if m := findMember(members, h.NodeID); m != nil {
			named = append(named, *m)
		}
	}
	return named
}

func (f *formation) takeOver(ctx context.Context, takeovers []plan.Takeover) error {
	for _, t := range takeovers {
		h := f.named[slices.IndexFunc(f.named, func(h *host) bool { return h.NodeID == t.NodeID })]
		if err := f.applyTakeover(ctx, t); err != nil {
			return h.wrap(fmt.Errorf("copy the labels of %s: %w", strings.Join(t.Hostnames, ", "), err))
		}
		f.progress(h, "replaces %s", strings.Join(t.Hostnames, ", "))
		if len(t.Dropped) > 0 {
			f.warn("%s replaces several nodes, and so does not get %s", h.Name, strings.Join(t.Dropped, ", "))
		}
	}
	return nil
}

// applyTakeover writes the labels last, because they mark the node as done.
func (f *formation) applyTakeover(ctx context.Context, t plan.Takeover) error {
	change := func(apply func(swarm.Node) error) error {
		return command.Reread(func() error {
			node, _, err := f.manager.NodeInspectWithRaw(ctx, t.NodeID)
			if err != nil {
				return err
			}
			return apply(node)
		})
	}
	if len(t.Taints) > 0 {
		if err := change(func(n swarm.Node) error { return f.manager.SetNodeTaints(ctx, n, t.Taints) }); err != nil {
			return err
		}
	}
	return change(func(n swarm.Node) error {
		labels := maps.Clone(t.Labels)
		maps.Copy(labels, n.Spec.Labels)
		n.Spec.Labels = labels
		return f.manager.NodeUpdate(ctx, n.ID, n.Version, n.Spec)
	})
}
