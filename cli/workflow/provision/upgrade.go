package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/cli/connect/oldcluster"
	"shoal/cli/workflow/provision/plan"
	"shoal/cli/workflow/provision/upgradenote"
	"shoal/internal/text/shellword"
)

// upgrade replaces shoal on the nodes of a cluster.
type upgrade struct {
	*run
	manager  *client.Client
	features api.Features
	// nodes are all members, and outdated those that are left to upgrade, in order.
	nodes, outdated []*host
	unlockKey       string // secret; empty without autolock
	problems        problemWatch
}

// Upgrade replaces shoal on one node after another, and stops at the first problem. destinations
// supplement those in the nodes' labels. backUp is called before the first daemon restarts.
func Upgrade(ctx context.Context, s *command.Shell, manager *client.Client, o Options, destinations []string, backUp func() error) error {
	r, err := newRun(s, o)
	if err != nil {
		return err
	}
	defer r.close(ctx)
	u := &upgrade{run: r, manager: manager}
	if o.DryRun {
		return u.dryRun(ctx, destinations)
	}
	if err := u.prepare(ctx, destinations); err != nil {
		return err
	}
	u.printPlan()
	if len(u.outdated) == 0 {
		return nil
	}
	if err := u.apply(ctx, backUp); err != nil {
		return stopped(ctx, err)
	}
	fmt.Fprintln(s.Out, "\nAll nodes are upgraded. New features are enabled in 24 hours, or by 'shoal cluster finalize', which rules out a downgrade.")
	return nil
}

// dryRun prints the notes even if a check fails, because they also apply to an upgrade by hand.
func (u *upgrade) dryRun(ctx context.Context, destinations []string) error {
	defer u.printNotes(ctx)
	if err := u.prepare(ctx, destinations); err != nil {
		return err
	}
	u.printPlan()
	if len(u.outdated) == 0 {
		return nil
	}
	defer u.unstageAll(ctx, u.outdated)
	err := each(u.outdated, func(h *host) error { return u.upload(ctx, h) })
	if err == nil {
		fmt.Fprintln(u.shell.Out, dryRunPassed)
	}
	return err
}

func (u *upgrade) printPlan() {
	out := u.shell.Out
	if len(u.outdated) == 0 {
		fmt.Fprintln(out, "All nodes are up to date.")
		return
	}
	fmt.Fprintln(out, "\nPlan: back up the cluster state, and then upgrade in this order:")
	for _, h := range u.outdated {
		fmt.Fprintf(out, "  %s: from %s to %s\n", h.Name, h.Shoal.Version, u.describeBinary(h))
	}
	fmt.Fprintln(out)
}

// printNotes takes this program for the target until a host has told the version of --binary.
func (u *upgrade) printNotes(ctx context.Context) {
	versions := upgradenote.Upgrade{Target: u.shell.Version}
	for _, h := range u.nodes {
		versions.Running = append(versions.Running, h.runningVersion)
		b, hasBinary := u.available[h.Arch()]
		isInstalled := hasBinary && !plan.Replacement(h.Facts, b).Upload
		if isInstalled {
			versions.Target = h.Shoal.Version
		} else if h.stagedVersion != "" {
			versions.Target = h.stagedVersion
		}
	}
	upgradenote.Print(ctx, u.shell.Out, u.manager, versions)
}

func (u *upgrade) describeBinary(h *host) string {
	if version := u.available[h.Arch()].Version; version != "" {
		return version
	}
	return u.binaries[h.Arch()].Source
}

// prepare checks all nodes, and changes nothing.
func (u *upgrade) prepare(ctx context.Context, destinations []string) error {
	named, err := u.parseHosts(destinations)
	if err != nil {
		return err
	}
	u.features, err = u.manager.Features(ctx)
	if err != nil {
		return fmt.Errorf("read the feature level: %w", err)
	}
	if err := oldcluster.CheckLevel(u.features.Level); err != nil {
		return err
	}
	members, err := listMembers(ctx, u.manager)
	if err != nil {
		return err
	}
	fmt.Fprintln(u.shell.Out, "Checking all nodes")
	if err := u.inspect(ctx, named); err != nil {
		return err
	}
	for i, h := range named {
		h.Member = findMember(members, h.NodeID)
		switch {
		case h.err != nil:
		case h.Member == nil:
			h.err = errors.New("is not a node of this cluster, or its daemon is stopped")
		case slices.ContainsFunc(named[:i], func(other *host) bool { return other.NodeID == h.NodeID }):
			h.err = fmt.Errorf("is node %s again: name each host once", h.Hostname)
		}
	}
	others, err := u.otherMembers(ctx, named, members)
	if err != nil {
		return err
	}
	for _, h := range others {
		if h.session == nil {
			h.err = fmt.Errorf("%w: name it once, as in 'shoal cluster upgrade %s'", h.err, shellword.Quote("root@"+h.Name))
		}
	}
	return u.check(ctx, slices.Concat(named, others))
}

func (u *upgrade) check(ctx context.Context, hosts []*host) error {
	nodes, problems := sortOut(hosts)
	u.nodes = nodes
	problems = append(problems, u.checkVersions()...)
	u.findBinaries(nodes)
	problems = append(problems, plan.CheckUpgrade(planHosts(nodes), u.available)...)
	if err := each(nodes, func(h *host) error { h.err = h.checkStatus(ctx); return ctx.Err() }); err != nil {
		return err
	}
	_, unhealthy := sortOut(nodes)
	u.outdated = slices.DeleteFunc(slices.Clone(nodes), func(h *host) bool { return !h.IsOutdated(u.available[h.Arch()]) })
	u.sort()
	return refuse(append(problems, unhealthy...))
}

// checkVersions returns the nodes that cannot run beside this version.
func (u *upgrade) checkVersions() (problems []plan.Problem) {
	for _, h := range u.nodes {
		if err := oldcluster.CheckNode(h.runningVersion, u.features); err != nil {
			problems = append(problems, plan.Problem{Host: h.Name, Text: err.Error()})
		}
	}
	return problems
}

func (u *upgrade) sort() {
	slices.SortFunc(u.outdated, func(a, b *host) int { return plan.UpgradeOrder(*a.Member, *b.Member) })
}

// checkStatus fails if `shoal status` does on the host.
func (h *host) checkStatus(ctx context.Context) error {
	findings, err := h.api.Status(ctx)
	if err != nil {
		return err
	}
	return failedChecks("status", findings)
}

func (u *upgrade) apply(ctx context.Context, backUp func() error) error {
	if err := each(u.outdated, func(h *host) error { return u.upload(ctx, h) }); err != nil {
		return err
	}
	if err := each(u.nodes, func(h *host) error { return u.recordDestination(ctx, u.manager, h) }); err != nil {
		return err
	}
	if err := backUp(); err != nil {
		return fmt.Errorf("back up the cluster state: %w", err)
	}
	key, err := u.manager.SwarmGetUnlockKey(ctx)
	if err != nil {
		return fmt.Errorf("read the unlock key: %w", err)
	}
	u.unlockKey = key.UnlockKey
	u.problems = problemWatch{list: u.manager.Problems}
	if err := u.problems.check(ctx); err != nil {
		return err
	}
	for isFirst := true; len(u.outdated) > 0; isFirst = false {
		h := u.outdated[0]
		err := u.upgradeNode(ctx, h)
		if err == nil {
			err = u.watchProblems(ctx, h, isFirst)
		}
		if err != nil {
			return fmt.Errorf("%w\nThe upgrade has stopped at this node; 'journalctl -u shoal' on it shows the daemon's log", h.wrap(err))
		}
		u.outdated = u.outdated[1:]
		u.sort()
	}
	return nil
}

// upload stages the binary, whose version may be known only now.
func (u *upgrade) upload(ctx context.Context, h *host) error {
	install := plan.Replacement(h.Facts, u.available[h.Arch()])
	if !install.Upload {
		return nil
	}
	version, err := u.stage(ctx, h, install)
	h.stagedVersion = version
	if text := plan.CheckVersion(h.Facts, version); err == nil && text != "" {
		h.unstage(ctx, install)
		return errors.New(text)
	}
	return err
}

func (u *upgrade) upgradeNode(ctx context.Context, h *host) error {
	install := plan.Replacement(h.Facts, u.available[h.Arch()])
	u.awaitPackageLock(ctx, h, install)
	if err := u.await(ctx, "all nodes to be ready before its restart", u.refresh); err != nil {
		return err
	}
	u.progress(h, "restarting the daemon")
	script := "systemctl restart shoal.service"
	if install.Upload && install.Format != "" {
		script = replaceScript(install)
	} else if install.Upload {
		script = replaceScript(install) + "\n" + script
	}
	if _, err := h.session.Run(ctx, script); err != nil {
		return err
	}
	if err := u.await(ctx, "the node to be healthy", func(ctx context.Context) error { return u.checkRestarted(ctx, h) }); err != nil {
		return err
	}
	version, err := h.api.Version(ctx)
	if err == nil {
		u.progress(h, "ready with %s", version.Version)
	}
	return err
}

// checkRestarted unlocks a manager if necessary, and checks the node and the cluster.
func (u *upgrade) checkRestarted(ctx context.Context, h *host) error {
	version, err := h.api.Version(ctx)
	if err != nil {
		return errors.New("its daemon does not respond")
	}
	if version.State == swarm.LocalNodeStateLocked {
		if err := h.api.SwarmUnlock(ctx, swarm.UnlockRequest{UnlockKey: u.unlockKey}); err != nil {
			return fmt.Errorf("unlock it: %w", err)
		}
	}
	if err := h.checkStatus(ctx); err != nil {
		return err
	}
	return u.refresh(ctx)
}

// refresh reads the nodes again, since the leader may have changed. It fails if one is not ready.
func (u *upgrade) refresh(ctx context.Context) error {
	members, err := listMembers(ctx, u.manager)
	if err != nil {
		return err
	}
	for _, h := range u.nodes {
		m := findMember(members, h.NodeID)
		if m == nil || !m.Ready {
			return fmt.Errorf("node %s is not ready", h.Hostname)
		}
		h.Member = m
	}
	return nil
}
