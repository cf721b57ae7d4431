package provision

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/connect/remote"
	"shoal/cli/workflow/provision/plan"
	"shoal/internal/host/hostfilter"
	"shoal/internal/text/shellword"
)

//go:embed facts.sh
var factsScript string

// inspectTimeout limits the questions to a host after the login.
const inspectTimeout = 3 * time.Minute

// host is a machine with the means to reach it. A member without an SSH destination has no session.
type host struct {
	plan.Host
	session *remote.Session
	api     *client.Client // its daemon, through the session
	filter  hostfilter.Host
	// unsavedRules are the commands whose firewall rules a reboot would lose.
	unsavedRules []string
	// staged is the path of an uploaded shoal that is not installed yet.
	staged string
	// runningVersion is that of its daemon, and stagedVersion that of an upgrade's upload.
	runningVersion, stagedVersion string
	// err is why the host could not be inspected.
	err error
}

func (h *host) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", h.Name, err)
}

func (h *host) isInspected() bool { return h.session != nil && h.err == nil }

// parseHosts returns a host for each destination, without connecting.
func (r *run) parseHosts(destinations []string) (hosts []*host, _ error) {
	for _, text := range destinations {
		h, err := r.newHost(text)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, h)
	}
	return hosts, nil
}

func (r *run) newHost(destination string) (*host, error) {
	d, err := remote.Parse(destination)
	if err != nil {
		return nil, err
	}
	h := &host{Name: d.String()}
	h.api, err = client.New(client.Config{
		Host: d.URL(), UserAgent: "shoal/" + r.shell.Version,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return h.session.Open(ctx, "docker", "--host", client.DefaultHost, "system", "dial-stdio")
		},
	})
	if err != nil {
		return nil, err
	}
	h.session = remote.New(d)
	r.hosts = append(r.hosts, h)
	return h, nil
}

// inspect logs in to the hosts and gathers their facts. It changes nothing, and records failures in the hosts.
func (r *run) inspect(ctx context.Context, hosts []*host) error {
	hasTerminal := r.shell.Terminal().Is
	if hasTerminal { // one at a time, so that the prompts of ssh and sudo do not mix
		for _, h := range hosts {
			h.err = r.login(ctx, h)
		}
	}
	return each(hosts, func(h *host) error {
		if !hasTerminal {
			h.err = r.login(ctx, h)
		}
		if h.err == nil {
			h.err = h.gather(ctx)
		}
		// cloud-init may still install Docker, add firewall rules or attach a network.
		isNew := h.err == nil && !h.Shoal.HasState
		if isNew && h.CloudInitRuns {
			r.awaitIdle(ctx, h, "cloud-init", cloudInitRuns)
			h.err = h.gather(ctx)
		}
		return ctx.Err()
	})
}

func (r *run) login(ctx context.Context, h *host) error {
	login, err := h.session.Login(ctx)
	switch {
	case errors.Is(err, remote.ErrSudoPassword) && r.shell.Terminal().Is:
		err = r.askSudoPassword(ctx, h)
	case errors.Is(err, remote.ErrSudoPassword):
		err = fmt.Errorf("%w: run this command in a terminal, or log in as root", err)
	case err != nil && login.User == "":
		err = fmt.Errorf("cannot log in: %w", err)
	}
	if err != nil {
		return err
	}
	route, err := h.session.Route(ctx)
	h.SSH = plan.SSH{User: login.User, Root: login.Root, Dialed: route.Addrs, Proxied: route.Proxied}
	if server, err := netip.ParseAddrPort(login.Server); err == nil {
		h.SSH.Local = server.Addr().Unmap()
		h.SSH.Forwarded = strconv.Itoa(int(server.Port())) != route.Port
	}
	return err
}

// askSudoPassword asks for each host, because one host must not learn the password of another.
func (r *run) askSudoPassword(ctx context.Context, h *host) error {
	password, err := r.shell.ReadSecret(ctx, "Password for sudo on "+h.Name+": ")
	if err != nil {
		return err
	}
	return h.session.UsePassword(ctx, password)
}

func (h *host) gather(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	out, err := h.session.Run(ctx, "user="+shellword.Quote(h.SSH.User)+"\n"+cloudInitRuns+"\n"+factsScript)
	if err != nil {
		return fmt.Errorf("cannot be inspected: %w", err)
	}
	h.Facts = plan.ParseFacts(out)
	if h.Shoal.HasSocket {
		_ = h.identify(ctx) // a daemon that has crashed leaves its socket; HasState covers that
	}
	return h.readFilter(ctx)
}

// identify asks the host's daemon which node it is.
func (h *host) identify(ctx context.Context) error {
	version, err := h.api.Version(ctx)
	h.ClusterID = version.ClusterID
	h.NodeID = version.NodeID
	h.runningVersion = version.Version
	return err
}

// sortOut returns the hosts that were inspected, and a problem for each of the others.
func sortOut(hosts []*host) (inspected []*host, problems []plan.Problem) {
	for _, h := range hosts {
		if h.err == nil {
			inspected = append(inspected, h)
		} else {
			problems = append(problems, plan.Problem{Host: h.Name, Text: h.err.Error()})
		}
	}
	return inspected, problems
}

func planHosts(hosts []*host) []plan.Host {
	planned := make([]plan.Host, len(hosts))
	for i, h := range hosts {
		planned[i] = h.Host
	}
	return planned
}

// listMembers omits the nodes that have left. A host whose join was refused is one, and must be free to join in the next run.
func listMembers(ctx context.Context, manager *client.Client) ([]plan.Member, error) {
	members, err := listAllMembers(ctx, manager)
	return slices.DeleteFunc(members, func(m plan.Member) bool { return m.Left }), err
}

func listAllMembers(ctx context.Context, manager *client.Client) ([]plan.Member, error) {
	nodes, err := manager.ListNodes(ctx, swarm.NodeListOptions{})
	members := make([]plan.Member, len(nodes))
	for i, n := range nodes {
		m := plan.Member{
			ID: n.ID, Hostname: n.Description.Hostname, Labels: n.Spec.Labels,
			Manager: n.Spec.Role == swarm.NodeRoleManager, Ready: n.Status.State == swarm.NodeStateReady,
			Down: n.Status.State == swarm.NodeStateDown, Left: n.Left, CreatedAt: n.CreatedAt, Taints: n.Taints,
		}
		if !n.ViaTunnel {
			m.Addr, _ = netip.ParseAddr(n.Status.Addr) // a node that has never connected has none
		}
		if m.Manager {
			m.Ready = m.Ready && n.ManagerStatus != nil && n.ManagerStatus.Reachability == swarm.ReachabilityReachable
		}
		if n.ManagerStatus != nil {
			m.Leader = n.ManagerStatus.Leader
		}
		members[i] = m
	}
	return members, err
}

func findMember(members []plan.Member, id string) *plan.Member {
	i := slices.IndexFunc(members, func(m plan.Member) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &members[i]
}

// otherMembers inspects the members that are not among the named hosts, at the destinations in their labels.
func (r *run) otherMembers(ctx context.Context, named []*host, members []plan.Member) ([]*host, error) {
	var others, reachable []*host
	for i, m := range members {
		if slices.ContainsFunc(named, func(h *host) bool { return h.NodeID == m.ID }) {
			continue
		}
		h, err := r.newHost(m.Labels[plan.DestinationLabel])
		if err == nil {
			reachable = append(reachable, h)
		} else {
			h = &host{Name: m.Hostname, err: errors.New("has no SSH destination in its label " + plan.DestinationLabel)}
		}
		h.Member = &members[i]
		others = append(others, h)
	}
	err := r.inspect(ctx, reachable)
	for _, h := range reachable {
		if h.err == nil && h.NodeID != h.Member.ID {
			h.err = fmt.Errorf("does not respond as node %s: its daemon is stopped, or this is another host", h.Member.Hostname)
			h.Facts = plan.Facts{}
		}
	}
	return others, err
}

// awaitReady waits until the cluster lists a host as ready.
func (r *run) awaitReady(ctx context.Context, manager *client.Client, h *host) error {
	return r.await(ctx, "the node", func(ctx context.Context) error {
		members, err := listMembers(ctx, manager)
		if m := findMember(members, h.NodeID); err == nil && (m == nil || !m.Ready) {
			return errors.New("it is not ready; run 'shoal status' on it")
		}
		return err
	})
}

// recordDestination stores how the host is reached, for later commands.
func (r *run) recordDestination(ctx context.Context, manager *client.Client, h *host) error {
	return r.await(ctx, "the node's label", func(ctx context.Context) error {
		node, _, err := manager.NodeInspectWithRaw(ctx, h.NodeID)
		if err != nil || node.Spec.Labels[plan.DestinationLabel] == h.Name {
			return err
		}
		if node.Spec.Labels == nil {
			node.Spec.Labels = map[string]string{}
		}
		node.Spec.Labels[plan.DestinationLabel] = h.Name
		return manager.NodeUpdate(ctx, node.ID, node.Version, node.Spec)
	})
}
