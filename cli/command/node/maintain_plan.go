package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/overview"
	"shoal/internal/host/hostinfo"
	"shoal/internal/text/lazyregexp"
	"shoal/internal/text/shellword"
)

// hostWord matches what is neither an option nor special to a remote shell. Nodes choose their own names.
var hostWord = lazyregexp.New(`^[\w:][\w.:-]*$`)

// plan checks all nodes before anything changes, and prints and returns them in their order.
func (m *maintenance) plan(ctx context.Context, nodes []overview.Node) ([]overview.Node, error) {
	current, err := m.cluster.Overview(ctx, overview.Query{})
	if err != nil {
		return nil, err
	}
	m.namesakes = map[string]int{}
	for _, n := range current.Nodes {
		m.namesakes[n.Name]++
	}
	nodes = leaderLast(nodes, current.Nodes)
	states, resumed := map[string]api.Maintenance{}, false
	for _, n := range nodes {
		states[n.ID], err = m.cluster.InspectMaintenance(ctx, n.ID)
		if err != nil {
			return nil, fmt.Errorf("check node %s: %w", n.Name, err)
		}
		if states[n.ID].Restore != "" {
			nodes, resumed = append([]overview.Node{n}, without(nodes, n)...), true
		}
	}
	if resumed && !m.resume {
		return nil, fmt.Errorf("node %s is in maintenance; wait for the other run or, if that has ended, add --resume", nodes[0].Name)
	}
	// Services may be waiting for the node at which an earlier run stopped.
	if s := m.unhealthy(current); s != nil && !resumed {
		return nil, fmt.Errorf("%s; fix it first, or add --ignore-service %s", m.describeService(s), s.Name)
	}
	return nodes, m.checkAndPrint(ctx, nodes, states, resumed)
}

func (m *maintenance) checkAndPrint(
	ctx context.Context, nodes []overview.Node, states map[string]api.Maintenance, resumed bool,
) error {
	for _, n := range nodes {
		err := cmp.Or(m.checkNode(n, states[n.ID]), m.checkReboot(ctx, n, nodes))
		if budget := m.budget(states[n.ID]); err == nil && budget != "" && !resumed {
			err = fmt.Errorf("%s does not allow its tasks to stop; relax it with the option --disruption of 'shoal service update'", budget)
		}
		if err != nil {
			return fmt.Errorf("cannot maintain node %s: %w", n.Name, err)
		}
	}
	for _, n := range nodes {
		m.printPlan(n, states[n.ID])
	}
	return nil
}

func (m *maintenance) checkNode(n overview.Node, st api.Maintenance) error {
	switch {
	case !hostWord.MatchString(n.Name) || !hostWord.MatchString(n.Addr):
		return fmt.Errorf("its hostname %q or address %q is not safe to pass to a command; rename the host", n.Name, n.Addr)
	case !st.Ready:
		return fmt.Errorf("it is not ready; see '%s', or list only the other nodes", m.shoal("why", n.ID))
	case n.Availability == swarm.NodeAvailabilityPause && len(m.stopping(st)) > 0 && m.rebootWait > 0:
		return fmt.Errorf("it is paused, so %s could not start again; run '%s' first",
			strings.Join(m.stopping(st), ", "), m.shoal("node", "activate", n.ID))
	case !st.LosesQuorum || m.allowQuorumLoss:
		return nil
	case st.Voters < 3:
		return errors.New("with fewer than three managers, the cluster has no quorum without it; add managers with " +
			"'shoal node promote', or add --allow-quorum-loss: nothing is then rescheduled until it returns")
	}
	return fmt.Errorf("the cluster has no quorum without it; start the managers that '%s' shows as unreachable", m.shoal("node", "ls"))
}

// checkReboot makes sure that this process can observe the reboot of a node.
func (m *maintenance) checkReboot(ctx context.Context, n overview.Node, all []overview.Node) error {
	if m.rebootWait == 0 {
		return nil
	}
	boot, err := m.bootID(ctx, n)
	if err != nil || boot != hostinfo.BootID() {
		return err
	}
	advice := "run it on another machine, or add --reboot-wait 0 if COMMAND never reboots"
	if len(all) > 1 {
		advice += ". For the other nodes, run:\n  " + m.commandLine(without(all, n))
	}
	return fmt.Errorf("this command runs on that host, and would end with its reboot; %s", advice)
}

func (m *maintenance) bootID(ctx context.Context, n overview.Node) (string, error) {
	list, err := m.cluster.NodeUsage(ctx, n.ID)
	switch {
	case err != nil:
		return "", err
	case len(list) > 0 && list[0].Error != "":
		return "", errors.New(list[0].Error)
	case len(list) == 0 || list[0].Host == nil || list[0].Host.BootID == "":
		return "", errors.New("it does not report reboots; add --reboot-wait 0 if COMMAND never reboots")
	}
	return list[0].Host.BootID, nil
}

// moves returns the volumes that must leave the node.
func (m *maintenance) moves(st api.Maintenance) []api.MovableVolume {
	return slices.DeleteFunc(slices.Clone(st.Volumes), func(v api.MovableVolume) bool {
		return !v.Failover && !v.StartsEmpty && !m.withData
	})
}

// budget returns a disruption budget that blocks a move or the reboot.
func (m *maintenance) budget(st api.Maintenance) (text string) {
	for _, t := range st.Staying {
		if slices.Contains(m.stopping(st), t.Service) {
			text = cmp.Or(text, t.Budget)
		}
	}
	for _, v := range m.moves(st) {
		text = cmp.Or(text, v.Budget)
	}
	return text
}

// stopping returns the services that have a task on the node when it reboots.
func (m *maintenance) stopping(st api.Maintenance) (services []string) {
	for _, t := range st.Staying {
		if !slices.ContainsFunc(m.moves(st), func(v api.MovableVolume) bool { return slices.Contains(t.Volumes, v.ID) }) {
			services = append(services, t.Service)
		}
	}
	slices.Sort(services)
	return slices.Compact(services)
}

func (m *maintenance) printPlan(n overview.Node, st api.Maintenance) {
	w := m.shell.Err
	if m.dryRun {
		w = m.shell.Out
	}
	fmt.Fprintf(w, "%s: %s\n  tasks to drain: %d\n", n.Name, shellword.Join(m.expand(n)), st.Leaving)
	for _, v := range m.moves(st) {
		fmt.Fprintf(w, "  volume to move: %s\n", v.Ref)
	}
	if services := m.stopping(st); len(services) > 0 {
		fmt.Fprintf(w, "  stopped by a reboot: %s\n", strings.Join(services, ", "))
	}
	if st.LosesQuorum {
		fmt.Fprintln(w, "  no quorum during a reboot")
	}
}

// unhealthy returns a service that lacks tasks, or nil.
func (m *maintenance) unhealthy(o overview.Overview) *overview.Service {
	for _, s := range o.Services {
		job := s.Mode == "replicated-job" || s.Mode == "global-job"
		if !job && !s.Converged && s.Available < s.Desired && !slices.Contains(m.ignored, s.Name) {
			return &s
		}
	}
	return nil
}

func (m *maintenance) describeService(s *overview.Service) string {
	return fmt.Sprintf("service %s has %d of %d tasks ready (see '%s')", s.Name, s.Available, s.Desired, m.shoal("why", s.Name))
}
