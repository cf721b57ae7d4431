package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/api/schedspec"
	"shoal/cli/command"
)

func nodeTaint(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "taint", Operands: "NODE [KEY[=VALUE]:EFFECT...] [KEY[:EFFECT]-...]", Short: "List, add or remove the taints of a node",
		Long: "A taint keeps tasks off a node unless their service tolerates it. The effects are:\n" +
			"  no-schedule         place no new tasks on the node\n" +
			"  prefer-no-schedule  use the node only when no other is suitable\n" +
			"  no-execute          also evict running tasks, within their disruption budgets\n" +
			"An argument that ends with '-' removes taints. Without arguments, the taints are listed.",
		Flags: &command.Flags{}, Min: 1, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			add, remove, err := parseTaints(args[1:])
			if err != nil {
				return err
			}
			id, err := command.NodeRef(ctx, api, args[0])
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return listTaints(ctx, s, api, id)
			}
			if err := command.Reread(func() error { return changeTaints(ctx, api, id, add, remove) }); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, args[0])
			warnAboutBudgets(ctx, s, api, id, map[string]bool{})
			return nil
		}),
	}
}

// parseTaints returns the taints to add, and patterns for those to remove.
func parseTaints(args []string) (add []schedspec.Taint, remove []schedspec.Toleration, err error) {
	for _, arg := range args {
		if text, removes := strings.CutSuffix(arg, "-"); removes {
			pattern, err := schedspec.ParseToleration(text)
			if err != nil {
				return nil, nil, fmt.Errorf("cannot remove taint %q: use KEY[=VALUE][:EFFECT]-, such as gpu-", text)
			}
			remove = append(remove, pattern)
			continue
		}
		taint, err := schedspec.ParseTaint(arg)
		if err != nil {
			return nil, nil, err
		}
		add = append(add, taint)
	}
	return add, remove, nil
}

// taintsOf reads the taints from a response that Docker's client has decoded without them.
func taintsOf(raw []byte) []schedspec.Taint {
	var node struct{ Taints []schedspec.Taint }
	if json.Unmarshal(raw, &node) != nil {
		return nil
	}
	return node.Taints
}

func listTaints(ctx context.Context, s *command.Shell, api *client.Client, id string) error {
	node, err := api.InspectNode(ctx, id)
	for _, taint := range node.Taints {
		fmt.Fprintln(s.Out, taint)
	}
	return err
}

func changeTaints(ctx context.Context, api *client.Client, id string, add []schedspec.Taint, remove []schedspec.Toleration) error {
	node, err := api.InspectNode(ctx, id)
	if err != nil {
		return err
	}
	taints := slices.Clone(node.Taints)
	for _, pattern := range remove {
		if !slices.ContainsFunc(node.Taints, pattern.Matches) {
			return fmt.Errorf("node %s has no taint %v; list them with 'shoal node taint %[1]s'", node.Description.Hostname, pattern)
		}
		taints = slices.DeleteFunc(taints, pattern.Matches)
	}
	for _, taint := range add {
		taints = append(slices.DeleteFunc(taints, schedspec.Toleration{Key: taint.Key, Effect: taint.Effect}.Matches), taint)
	}
	return api.SetNodeTaints(ctx, node.Node, taints)
}

// warnAboutBudgets names the disruption budgets that keep tasks on a node, unless they are in shown.
// It is only a hint, so errors are left to the command.
func warnAboutBudgets(ctx context.Context, s *command.Shell, api *client.Client, ref string, shown map[string]bool) {
	id, err := command.NodeRef(ctx, api, ref)
	if err != nil {
		return
	}
	node, _ := api.InspectNode(ctx, id)
	for _, text := range node.BlockedEvictions {
		if !shown[text] {
			shown[text] = true
			fmt.Fprintf(s.Err, "WARNING: %s; see 'shoal why %s'\n", text, node.Description.Hostname)
		}
	}
}
