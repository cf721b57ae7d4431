package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/cli/command"
	"shoal/internal/apierr"
	"shoal/internal/net/nodeaddr"
)

// clusterFlags are what init can say about the cluster.
type clusterFlags struct {
	history, maxSnapshots, snapshotInterval int64
	heartbeat, certExpiry                   time.Duration
	autolock, force                         bool
	poolSize, dataPort                      int64
	pools                                   cidrs
	mesh                                    meshPool
	external                                externalCAs
	transport                               transportFlags
}

// memberFlags are what init and join say about this node.
type memberFlags struct {
	daemonFlags
	availability string
	dataAddr     string
	f            *command.Flags
}

func (m *memberFlags) add(f *command.Flags) {
	m.stateDir, m.engine, m.gossipPort = defaultStateDir, command.DefaultEngine, defaultGossipPort
	m.f = f
	f.Add(&address{p: &m.listen, port: "2377"}, "address", "listen-addr", "Listen address (format: IP[:PORT])").Def("the daemon's setting, " + nodeaddr.DefaultListenAddr)
	f.Add(&address{p: &m.advertise, port: "2377", asGiven: true}, "address", "advertise-addr", "Address advertised to other nodes (format: IP|INTERFACE[:PORT])")
	f.Choice(&m.availability, "availability", "Availability of the node", "active", "pause", "drain").Def("active")
	f.Text(&m.dataAddr, "data-path-addr", "Address or interface for data path traffic (format: IP|INTERFACE)")
	m.local(f)
}

// InitCommand returns `shoal init`.
func InitCommand(s *command.Shell) *command.Command {
	var (
		m memberFlags
		c clusterFlags
		f = &command.Flags{}
	)
	m.add(f)
	f.Toggle(&c.force, "force-new-cluster", "Recover from quorum loss (same as 'shoal recover')")
	f.Toggle(&c.autolock, "autolock", "Require an unlock key to restart a manager")
	f.Add(&command.Integer{P: &c.dataPort, Min: 1024, Max: 49151}, "port", "data-path-port", "UDP port for data path traffic (1024 to 49151)").Def("4789")
	c.transport.add(f, api.EncryptAll)
	f.Func(c.pools.Set, "cidr", "default-addr-pool", "Address pool for overlay networks, repeatable (format: CIDR)")
	f.Add(&command.Integer{P: &c.poolSize, Min: 1, Max: 29}, "bits", "default-addr-pool-mask-length", "Prefix length of subnets allocated from the address pools").Def("24")
	f.Func(c.mesh.Set, "cidr", "mesh-pool", "Address pool for the routing mesh, one /24 per node (format: CIDR)").Def("10.252.0.0/14")
	f.Add(&command.Integer{P: &c.history, Min: 0, Max: math.MaxInt32}, "int", "task-history-limit", "Task history retention limit per slot").Def("5")
	f.Add(&command.Span{P: &c.heartbeat, Least: time.Second}, "duration", "dispatcher-heartbeat", heartbeatUsage).Def("5s")
	f.Add(&command.Span{P: &c.certExpiry, Least: time.Hour}, "duration", "cert-expiry", "Validity of node certificates").Def("2160h0m0s")
	f.Func(c.external.Set, "external-ca", "external-ca", externalUsage)
	f.Add(&command.Integer{P: &c.snapshotInterval, Min: 1, Max: math.MaxInt64}, "int", "snapshot-interval", "Stored for Docker compatibility; has no effect").Def("10000")
	f.Add(&command.Integer{P: &c.maxSnapshots, Min: 0, Max: math.MaxInt32}, "int", "max-snapshots", "Stored for Docker compatibility; has no effect").Def("0")
	return &command.Command{
		Name: "init", OnNode: true, Operands: "[OPTIONS]", Short: "Create a cluster with this node as its first manager",
		Long:  "Starts the daemon if it is not running: as shoal.service under systemd, otherwise in the background.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error { return runInit(ctx, s, &m, &c) },
	}
}

func runInit(ctx context.Context, s *command.Shell, m *memberFlags, c *clusterFlags) error {
	if c.force {
		warnOfInitFlags(s, m.f)
		return runRecover(ctx, s, swarm.InitRequest{ListenAddr: nodeaddr.ExplicitListenAddr(m.listen), AdvertiseAddr: m.advertise, DataPathAddr: m.dataAddr})
	}
	if err := ensureDaemon(ctx, s, m.daemonFlags, m.f); err != nil {
		return err
	}
	apiClient, err := s.Connect()
	if err != nil {
		return err
	}
	id, err := apiClient.InitSwarm(ctx, api.InitRequest{MeshPool: string(c.mesh), Transport: c.transport.settings(m.f), InitRequest: swarm.InitRequest{
		ListenAddr: nodeaddr.ExplicitListenAddr(m.listen), AdvertiseAddr: m.advertise, DataPathAddr: m.dataAddr, DataPathPort: uint32(c.dataPort), //nolint:gosec // bounded by its flag
		Spec: c.spec(m.f), AutoLockManagers: c.autolock, Availability: swarm.NodeAvailability(m.availability),
		DefaultAddrPool: c.pools, SubnetSize: uint32(c.poolSize), //nolint:gosec // bounded by its flag
	}})
	if err != nil {
		if r := apierr.ReasonOf(err); r == apierr.AmbiguousAddress || r == apierr.NoAddress {
			return fmt.Errorf("%w - specify one with --advertise-addr", err)
		}
		return err
	}
	for _, name := range []string{"snapshot-interval", "max-snapshots"} {
		if m.f.Changed(name) {
			fmt.Fprintf(s.Err, "WARNING: --%s is stored but has no effect\n", name)
		}
	}
	reportPreflight(ctx, s, apiClient)
	fmt.Fprintf(s.Out, "Swarm initialized: current node (%s) is now a manager.\n", id)
	if err := reportEncryption(ctx, s, apiClient); err != nil {
		return err
	}
	fmt.Fprintln(s.Out)
	if err := printJoin(ctx, s, apiClient, id, "worker", ""); err != nil && !errors.Is(err, errNoManager) {
		return err
	}
	fmt.Fprintln(s.Out, "To add a manager to this swarm, run 'shoal join-token manager' and follow the instructions.")
	fmt.Fprintln(s.Out, "Nothing is backed up outside the cluster yet. Run 'shoal backup setup s3://ENDPOINT/BUCKET'.")
	if s.Host.Socket() != "" {
		fmt.Fprintf(s.Out, "\nTo use the docker CLI with this swarm, run:\n\n    docker context create shoal --docker host=%s\n    docker context use shoal\n", s.Host.Addr)
	}
	return nil
}

func (c *clusterFlags) spec(f *command.Flags) swarm.Spec {
	var spec swarm.Spec
	if f.Changed("task-history-limit") {
		spec.Orchestration.TaskHistoryRetentionLimit = &c.history
	}
	if f.Changed("dispatcher-heartbeat") {
		spec.Dispatcher.HeartbeatPeriod = c.heartbeat
	}
	if f.Changed("cert-expiry") {
		spec.CAConfig.NodeCertExpiry = c.certExpiry
	}
	spec.CAConfig.ExternalCAs = c.external
	if f.Changed("max-snapshots") {
		keep := uint64(c.maxSnapshots) //nolint:gosec // bounded by its flag
		spec.Raft.KeepOldSnapshots = &keep
	}
	if f.Changed("snapshot-interval") {
		spec.Raft.SnapshotInterval = uint64(c.snapshotInterval) //nolint:gosec // bounded by its flag
	}
	spec.EncryptionConfig.AutoLockManagers = c.autolock
	return spec
}

// cidrs is a list of address pools.
type cidrs []string

func (c *cidrs) Set(s string) error {
	p, err := netip.ParsePrefix(s)
	if err != nil {
		return errors.New(`must be a CIDR such as "10.10.0.0/16"`)
	}
	*c = append(*c, p.Masked().String())
	return nil
}

// meshPool is the one pool that nodes take a /24 each from.
type meshPool string

func (m *meshPool) Set(s string) error {
	p, err := netip.ParsePrefix(s)
	if err != nil || !p.Addr().Is4() || p.Bits() < 8 || p.Bits() > 22 {
		return errors.New(`must be an IPv4 CIDR from /8 to /22 such as "10.252.0.0/14"`)
	}
	*m = meshPool(p.Masked().String())
	return nil
}
