package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/cli/workflow/provision/plan"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/text/shellword"
)

// formation turns hosts into nodes of a new or an existing cluster.
type formation struct {
	*run
	setup Setup
	// source is set in a rebuild, and failedRestores has what that could not restore.
	source         *Source
	failedRestores error
	// lastCheck, if set, can refuse the plan before the first change.
	lastCheck func() error
	// manager is nil, and members is empty, until the cluster exists.
	manager     *client.Client
	members     []plan.Member
	clusterID   string
	isEncrypted bool
	hasAutolock bool
	ports       plan.Ports
	pools       plan.Pools
	// electionTimeout is for the new hosts. raisesTimeout means that their distance requires it of all managers.
	electionTimeout time.Duration
	raisesTimeout   bool
	// named are the hosts on the command line, and all adds the other members.
	named, all []*host
	// placed has an entry for each of all. It is a guess until the paths are tested.
	placed []plan.Placement
}

func (f *formation) placement(h *host) plan.Placement { return f.placed[slices.Index(f.all, h)] }

// firstManager returns the manager that creates a new cluster. That of an existing one may have no session.
func (f *formation) firstManager() *host {
	isManager := func(h *host) bool { return f.placement(h).Manager && (h.Member != nil || len(f.members) == 0) }
	return f.all[slices.IndexFunc(f.all, isManager)]
}

// prepare checks the hosts and prints the plan. It installs nothing.
func (f *formation) prepare(ctx context.Context) error {
	inspected, problems := sortOut(f.named)
	for _, h := range inspected {
		h.Member = findMember(f.members, h.NodeID)
	}
	f.findBinaries(newHosts(inspected))
	if err := f.readSettings(ctx); err != nil {
		return err
	}
	overlaps, err := f.fitPools(ctx, inspected)
	if err != nil {
		return err
	}
	problems = slices.Concat(problems, overlaps, plan.Check(planHosts(inspected), f.clusterID, f.members, f.available), f.checkRoles(inspected))
	if err := refuse(problems); err != nil {
		return err
	}
	others, err := f.otherMembers(ctx, f.named, f.members)
	if err != nil {
		return err
	}
	f.all = slices.Concat(f.named, others)
	f.placed, err = plan.Place(planHosts(f.all), plan.Guess, f.setup.Roles)
	if err != nil { // only the test can tell that a path is missing
		var again error
		f.placed, again = plan.Place(planHosts(f.all), func(_, _ plan.Host, _ netip.Addr) bool { return true }, f.setup.Roles)
		if again != nil {
			return fmt.Errorf("%w\nNothing was changed", again)
		}
	}
	f.printPlan()
	return f.rehearse(ctx)
}

// checkRoles refuses a --role that would have no effect.
func (f *formation) checkRoles(hosts []*host) (problems []plan.Problem) {
	role := f.setup.Roles.Role
	for _, h := range hosts {
		if role != "" && h.Member != nil && h.Member.Manager != (role == string(swarm.NodeRoleManager)) {
			text := fmt.Sprintf("is already a node with another role: change that with 'shoal node update --role %s %s'", role, h.Member.ID)
			problems = append(problems, plan.Problem{Host: h.Name, Text: text})
		}
	}
	return problems
}

func (f *formation) readSettings(ctx context.Context) error {
	var cluster api.Swarm
	var routes ingress.StoredSettings
	if f.manager != nil {
		var err error
		if cluster, err = f.manager.InspectSwarm(ctx); err != nil {
			return err
		}
		if routes, err = f.manager.RouteSettings(ctx); err != nil {
			return err
		}
	}
	f.clusterID = cluster.ID
	f.pools.Mesh = cmp.Or(cluster.MeshPool, plan.DefaultPools().Mesh)
	f.hasAutolock = cluster.Spec.EncryptionConfig.AutoLockManagers
	f.isEncrypted = cluster.Spec.Encrypt != nil && *cluster.Spec.Encrypt == api.EncryptAll
	tunnel := nodeaddr.Tunnel
	if cluster.Spec.TunnelPort != nil {
		tunnel = *cluster.Spec.TunnelPort
	}
	settings := routes.Settings.WithDefaults()
	f.ports = plan.Ports{
		Nodes:  nodeaddr.Between(nodeaddr.Cluster, nodeaddr.Gossip, cmp.Or(int(cluster.DataPathPort), nodeaddr.VXLAN), tunnel),
		Routes: []nodeaddr.Port{{Protocol: "tcp", Number: int(settings.HTTPPort)}, {Protocol: "tcp", Number: int(settings.HTTPSPort)}},
	}
	return nil
}

// encryption returns the value of --encrypt for init.
func (f *formation) encryption() string { return cmp.Or(f.setup.Encrypt, api.EncryptAll) }

// apply installs what is missing, chooses addresses and roles, and joins the new hosts.
func (f *formation) apply(ctx context.Context) error {
	defer f.warnOfUnsavedRules()
	err := each(newHosts(f.all), func(h *host) error {
		if err := f.install(ctx, h); err != nil {
			return err
		}
		return h.allow(ctx, plan.ProbeRules(f.placement(h), f.placed))
	})
	if err != nil {
		return err
	}
	if err := f.place(ctx); err != nil {
		return err
	}
	if err := f.applyElectionTimeout(ctx); err != nil {
		return err
	}
	if err := each(f.all, func(h *host) error { return f.grantAccess(ctx, h) }); err != nil {
		return err
	}
	if f.manager == nil {
		first := f.firstManager()
		create := f.found
		if f.source != nil {
			create = f.restoreState
		}
		if err := create(ctx, first); err != nil {
			return first.wrap(err)
		}
	}
	// This comes first, so that a repeated command finds two managers, and adds the third.
	for _, h := range f.all {
		if err := f.promote(ctx, h); err != nil {
			return h.wrap(err)
		}
	}
	// Managers join one at a time, because each changes the quorum.
	var workers []*host
	for _, h := range f.named {
		if !f.placement(h).Manager {
			workers = append(workers, h)
		} else if err := f.join(ctx, h); err != nil {
			return h.wrap(err)
		}
	}
	return each(workers, func(h *host) error { return f.join(ctx, h) })
}

// place replaces the guessed addresses and roles with tested ones.
func (f *formation) place(ctx context.Context) error {
	if len(newHosts(f.all)) == 0 || len(f.all) == 1 {
		return nil
	}
	fmt.Fprintf(f.shell.Out, "Testing port %d/tcp between the hosts\n", nodeaddr.Cluster)
	paths, err := testPaths(ctx, f.all, f.untestable())
	if err != nil {
		return err
	}
	hosts := planHosts(f.all)
	placed, err := plan.Place(hosts, paths.reach, f.setup.Roles)
	if err != nil {
		return err
	}
	for i, p := range placed {
		switch {
		case p.Role() == f.placed[i].Role():
		case p.Addr.IsValid():
			f.progress(f.all[i], "will be a %s instead", p.Role())
		default:
			f.warn("%s will be a %s: %s", p.Name, p.Role(), plan.Unreachable(hosts, paths.reach, p.Host))
		}
	}
	f.placed = placed
	f.chooseElectionTimeout(paths)
	return f.checkEncryption()
}

// checkEncryption refuses a worker without inbound ports in a cluster that will not encrypt, as its join would.
func (f *formation) checkEncryption() error {
	const reason = "a worker without inbound ports is reached through the tunnel"
	for _, p := range f.placed {
		switch {
		case p.Addr.IsValid() || p.Member != nil:
		case f.manager != nil && !f.isEncrypted:
			return fmt.Errorf("%s: %s: run 'shoal update --encrypt all' first", p.Name, reason)
		case f.setup.Encrypt == api.EncryptNone:
			return fmt.Errorf("%s: %s: omit --encrypt none", p.Name, reason)
		}
	}
	return nil
}

// grantAccess opens the firewall, and lets the SSH user use the daemon's socket.
func (f *formation) grantAccess(ctx context.Context, h *host) error {
	if !h.isInspected() {
		return nil
	}
	rules := plan.Rules(f.placement(h), f.placed, f.ports)
	if names := h.firewallsFor(rules); names != "" {
		f.progress(h, "opening ports in %s", names)
	}
	if err := h.allow(ctx, rules); err != nil || !f.joinsGroup(h) {
		return err
	}
	_, err := h.session.Run(ctx, "groupadd -f docker\nusermod -aG docker "+shellword.Quote(h.SSH.User))
	return err
}

// joinsGroup includes workers, because commands must reach one after its promotion.
func (f *formation) joinsGroup(h *host) bool {
	return h.NeedsGroup() && slices.Contains(f.named, h)
}

// found creates the cluster. The script also sets the label, so that a lost connection cannot separate the two.
func (f *formation) found(ctx context.Context, h *host) error {
	p := f.placement(h)
	f.progress(h, "creating the cluster as a %s", p.Role())
	var hostnames []string
	for _, named := range f.named {
		hostnames = append(hostnames, named.Hostname)
	}
	initialize := h.shoal("init", "--advertise-addr", p.Addr.String(), "--encrypt", f.encryption(),
		"--mesh-pool", f.pools.Mesh.String(), "--default-addr-pool", f.pools.Networks.String())
	label := h.shoal("node", "update", "--label-add", plan.FoundersLabel+"="+strings.Join(hostnames, ","), "self")
	if err := f.runQuietly(ctx, h, "{ "+initialize+" && "+label+"; }"); err != nil {
		return fmt.Errorf("create the cluster: %w", err)
	}
	f.manager = h.api
	return h.identify(ctx)
}

// runQuietly passes on only the warnings of a command: the standard output of init has a token. The
// command writes to no pipe of the connection, so it finishes even if that is lost.
func (f *formation) runQuietly(ctx context.Context, h *host, line string) error {
	out, err := h.session.Run(ctx, fmt.Sprintf(`said=$(%s 2>&1 >/dev/null) || { printf '%%s\n' "$said" >&2; exit 1; }; printf '%%s\n' "$said"`, line))
	if _, warnings, ok := strings.Cut(out, "WARNING: "); ok {
		f.warn("%s: %s", h.Name, strings.TrimSpace(warnings))
	}
	return err
}

// join makes a host a ready node, unless it is one.
func (f *formation) join(ctx context.Context, h *host) error {
	if h.NodeID == "" {
		f.progress(h, "joining as a %s", f.placement(h).Role())
		line, err := f.joinCommand(ctx, h)
		if err != nil {
			return err
		}
		if err := f.runQuietly(ctx, h, line); err != nil {
			return fmt.Errorf("join the cluster: %w", err)
		}
		if err := h.identify(ctx); err != nil {
			return err
		}
	} else if h.Member != nil && !h.Member.Ready {
		f.pointToLeader(ctx, h)
	}
	if err := f.recordDestination(ctx, f.manager, h); err != nil {
		return err
	}
	if err := f.awaitReady(ctx, f.manager, h); err != nil {
		return err
	}
	f.progress(h, "ready")
	return nil
}

// pointToLeader helps a node that is down because the managers have moved, and cannot call it.
func (f *formation) pointToLeader(ctx context.Context, h *host) {
	addr, err := f.leaderAddr(ctx)
	if err == nil {
		f.progress(h, "reconnecting to the manager at %s", addr)
		err = f.runQuietly(ctx, h, h.shoal("node", "update", "--manager-addr", addr, "self"))
	}
	if err != nil {
		f.warn("%s: %v", h.Name, err)
	}
}

func (f *formation) leaderAddr(ctx context.Context) (string, error) {
	nodes, err := f.manager.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return "", err
	}
	leader := slices.IndexFunc(nodes, func(n swarm.Node) bool { return n.ManagerStatus != nil && n.ManagerStatus.Leader })
	if leader < 0 {
		return "", errors.New("the cluster has no leader: see 'shoal status'")
	}
	return nodes[leader].ManagerStatus.Addr, nil
}

// joinCommand passes the token through printf, which is part of the shell and so has no command line.
func (f *formation) joinCommand(ctx context.Context, h *host) (string, error) {
	cluster, err := f.manager.SwarmInspect(ctx)
	if err != nil {
		return "", err
	}
	leaderAddr, err := f.leaderAddr(ctx)
	if err != nil {
		return "", err
	}
	p := f.placement(h)
	token := cluster.JoinTokens.Worker
	if p.Manager {
		token = cluster.JoinTokens.Manager
	}
	if token == "" {
		return "", errors.New("this credential cannot read the join tokens: use one with the role admin")
	}
	args := []string{"join", "--token", "-"}
	if p.Addr.IsValid() {
		args = append(args, "--advertise-addr", p.Addr.String())
	}
	return "printf '%s\\n' " + shellword.Quote(token) + " | " + h.shoal(append(args, leaderAddr)...), nil
}
