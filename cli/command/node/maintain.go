package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/overview"
	"shoal/api/usage"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/progress"
	"shoal/internal/text/shellword"
)

const maintainHelp = `Runs COMMAND on this machine once for each node, by default all of them, and for the leader last.
Tasks move to other nodes first. Those with local data keep running until the host reboots, unless --with-data is set.
Volumes with failover or on_node_loss: empty always move.
The next node follows when this one has returned and all services are healthy.
The run ends when all volumes with failover can fail over again.

COMMAND does not run in a shell. In its arguments, {node} becomes the node's hostname and {addr} its address.
Its environment has SHOAL_NODE, SHOAL_NODE_ADDR and SHOAL_NODE_ID. It may exit with 255, as ssh does, if the host reboots.

The first failure stops the run, and prints the command that resumes it.
Exit codes: 0 done, 1 rejected or failed, 124 timed out, 130 interrupted.`

// maintenanceAPI is the part of the client that reads the cluster's state and starts maintenance.
type maintenanceAPI interface {
	Overview(context.Context, overview.Query) (overview.Overview, error)
	NodeUsage(context.Context, ...string) ([]usage.NodeUsage, error)
	InspectMaintenance(context.Context, string) (api.Maintenance, error)
	StartMaintenance(context.Context, string) error
	ListClaims(context.Context) ([]volumespec.ClaimStatus, error)
}

// maintenance is one run of `node maintain`.
type maintenance struct {
	shell *command.Shell
	flags *command.Flags
	argv  []string
	// namesakes counts the nodes of the cluster by hostname.
	namesakes map[string]int

	dryRun, withData, allowQuorumLoss bool
	// resume means that the next node may be in maintenance, and that no other run has it.
	resume              bool
	rebootWait, timeout time.Duration
	ignored             []string

	cluster         maintenanceAPI
	execute         func(context.Context, overview.Node) error
	moveVolume      func(ctx context.Context, volumeID string) error
	setAvailability func(ctx context.Context, nodeID string, to swarm.NodeAvailability) error
}

func newMaintenance(s *command.Shell) *maintenance {
	f := &command.Flags{}
	m := &maintenance{shell: s, flags: f, rebootWait: 90 * time.Second, timeout: 15 * time.Minute}
	m.execute = m.runCommand
	f.Toggle(&m.dryRun, "dry-run", "Check the nodes and print the plan without changing anything")
	f.Toggle(&m.resume, "resume", "Take over the node at which an earlier run has stopped")
	f.Toggle(&m.withData, "with-data", "Move the volumes of services to other nodes first")
	f.Toggle(&m.allowQuorumLoss, "allow-quorum-loss", "Continue although the cluster has no leader while a manager reboots")
	f.Add(&command.Span{P: &m.rebootWait}, "duration", "reboot-wait",
		"Time for a reboot to begin after COMMAND has ended, or 0 if it never reboots").Def("1m30s")
	f.Add(&command.Span{P: &m.timeout}, "duration", "wait-timeout", "Limit for each wait, or 0 for none (exit code 124)").Def("15m")
	f.Func(func(name string) error {
		m.ignored = append(m.ignored, name)
		return nil
	}, "list", "ignore-service", "Name of a service that need not be healthy, repeatable")
	return m
}

func nodeMaintain(s *command.Shell) *command.Command {
	m := newMaintenance(s)
	return &command.Command{
		Name: "maintain", Operands: "[OPTIONS] [NODE...] -- COMMAND [ARG...]", Short: "Patch and reboot hosts one at a time",
		Long: maintainHelp, Flags: m.flags, Max: -1, KeepDashes: true, Completes: "node",
		Run: s.Connected(func(ctx context.Context, c *client.Client, args []string) error {
			i := slices.Index(args, "--")
			if i < 0 || i == len(args)-1 {
				return errors.New("a command is required after --, for example: shoal node maintain -- ssh root@{addr} reboot")
			}
			m.argv = args[i+1:]
			if _, err := exec.LookPath(m.argv[0]); err != nil {
				return fmt.Errorf("COMMAND must be a program on this machine, followed by separate arguments: %w", err)
			}
			nodes, err := selectNodes(ctx, c, args[:i])
			if err != nil {
				return err
			}
			m.connect(c)
			return m.run(ctx, nodes)
		}),
	}
}

func (m *maintenance) connect(c *client.Client) {
	m.cluster = c
	m.moveVolume = func(ctx context.Context, id string) error {
		op, err := c.MoveVolume(ctx, id, volumespec.Move{})
		if err != nil {
			return err
		}
		return progress.WaitOperations(ctx, m.shell, c, progress.WaitFlags{Timeout: m.timeout}, op)
	}
	m.setAvailability = func(ctx context.Context, id string, to swarm.NodeAvailability) error {
		return updateNodes(ctx, c, []string{id}, func(n *swarm.Node) error {
			n.Spec.Availability = to
			return nil
		}, func(string) {})
	}
}

// selectNodes returns the referenced nodes without duplicates, or all.
func selectNodes(ctx context.Context, c *client.Client, refs []string) (nodes []overview.Node, _ error) {
	if len(refs) == 0 {
		all, err := c.Overview(ctx, overview.Query{})
		return all.Nodes, err
	}
	for _, ref := range refs {
		id, err := command.NodeRef(ctx, c, ref)
		if err != nil {
			return nil, err
		}
		found, err := c.Overview(ctx, overview.Query{Node: id})
		if err != nil {
			return nil, err
		}
		for _, n := range found.Nodes {
			nodes = append(without(nodes, n), n)
		}
	}
	return nodes, nil
}

func without(nodes []overview.Node, n overview.Node) []overview.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(o overview.Node) bool { return o.ID == n.ID })
}

// leaderLast moves the node that leads according to current to the end.
func leaderLast(nodes, current []overview.Node) []overview.Node {
	for _, n := range current {
		if n.ManagerStatus == nil || !n.ManagerStatus.Leader {
			continue
		}
		if i := slices.IndexFunc(nodes, func(o overview.Node) bool { return o.ID == n.ID }); i >= 0 {
			return append(without(nodes, n), nodes[i])
		}
	}
	return nodes
}

func (m *maintenance) run(ctx context.Context, nodes []overview.Node) error {
	nodes, err := m.plan(ctx, nodes)
	if err != nil || m.dryRun {
		return err
	}
	for len(nodes) > 0 {
		n := nodes[0]
		if err := m.maintain(ctx, n); err != nil {
			return m.stopped(ctx, n, nodes, err)
		}
		nodes, m.resume = nodes[1:], false
		current, err := m.awaitServices(ctx, n)
		if err == nil && len(nodes) == 0 {
			err = m.awaitFailover(ctx, n)
		}
		if err != nil {
			return m.stopped(ctx, n, nodes, err)
		}
		fmt.Fprintln(m.shell.Out, n.Name)
		nodes = leaderLast(nodes, current.Nodes)
	}
	return nil
}

// stopped adds the command that resumes the run to a failure.
func (m *maintenance) stopped(ctx context.Context, at overview.Node, left []overview.Node, err error) error {
	code := 1
	if exit, ok := errors.AsType[*command.ExitError](err); ok {
		code = exit.Code
	}
	if ctx.Err() != nil {
		code = command.CodeInterrupted
	}
	fmt.Fprintf(m.shell.Err, "maintenance stopped at node %s: %v\n", at.Name, err)
	if len(left) > 0 {
		fmt.Fprintf(m.shell.Err, "To resume, run:\n  %s\n", m.commandLine(left))
	}
	return &command.ExitError{Code: code}
}

// shoal returns a command line that connects as this one does.
func (m *maintenance) shoal(args ...string) string {
	words := []string{"shoal"}
	for _, name := range m.shell.Root.Flags.Given() {
		words = append(words, "--"+name+"="+m.shell.Root.Flags.Find(name).String())
	}
	return shellword.Join(append(words, args...))
}

// commandLine returns this command for other nodes.
func (m *maintenance) commandLine(nodes []overview.Node) string {
	words := []string{"node", "maintain"}
	if m.resume {
		words = append(words, "--resume")
	}
	for _, name := range m.flags.Given() {
		if name != "ignore-service" && name != "resume" {
			words = append(words, "--"+name+"="+cmp.Or(m.flags.Find(name).String(), "0")) // a zero duration is empty
		}
	}
	for _, name := range m.ignored {
		words = append(words, "--ignore-service="+name)
	}
	for _, n := range nodes {
		if m.namesakes[n.Name] > 1 {
			n.Name = n.ID
		}
		words = append(words, n.Name)
	}
	return m.shoal(slices.Concat(words, []string{"--"}, m.argv)...)
}

func (m *maintenance) expand(n overview.Node) []string {
	argv := slices.Clone(m.argv)
	for i, arg := range argv {
		argv[i] = strings.NewReplacer("{node}", n.Name, "{addr}", n.Addr).Replace(arg)
	}
	return argv
}

func (m *maintenance) runCommand(ctx context.Context, n overview.Node) error {
	cmd := exec.CommandContext(ctx, m.argv[0], m.expand(n)[1:]...) //nolint:gosec // the user's own command
	cmd.Env = append(os.Environ(), "SHOAL_NODE="+n.Name, "SHOAL_NODE_ADDR="+n.Addr, "SHOAL_NODE_ID="+n.ID)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = m.shell.In, m.shell.Err, m.shell.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second // a child, such as ssh's control master, may keep the output open
	if err := cmd.Run(); !errors.Is(err, exec.ErrWaitDelay) {
		return err
	}
	return nil
}
