package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/docker/cli/opts"

	"shoal/cli/command"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/net/pki"
	"shoal/internal/text/timeutil"
)

// Defaults of the daemon; the flags of init and join that start one share them.
const (
	defaultStateDir   = command.DefaultStateDir
	defaultGossipPort = nodeaddr.Gossip
	defaultGroup      = "docker"
	defaultConfigFile = "/etc/shoal/daemon.yaml"

	defaultImageGCFree = 15             // percent
	defaultImageExpiry = 72 * time.Hour // as long as volumes stay in the trash
)

// daemonFlags are the flags of `shoal daemon`.
type daemonFlags struct {
	stateDir, socket, engine   string
	listen, advertise, metrics string
	gossipPort                 int64
	logFormat, logLevel        string
	unlockKeyFile              string
	moved                      bool
	configFile, group          string
	tlsNames, uiHosts          tlsNames
	uiAddr, uiCert, uiKey      string

	electionTimeout, diskTimeout time.Duration

	imageGCFree    int64
	imageExpiry    time.Duration
	reservedMemory opts.MemBytes

	logRetention *time.Duration
	logMaxSize   opts.MemBytes
}

// newDaemonFlags returns the daemon's default settings and the flags that change them.
func newDaemonFlags() (*daemonFlags, *command.Flags) {
	d := &daemonFlags{
		stateDir: defaultStateDir, engine: command.DefaultEngine, listen: nodeaddr.DefaultListenAddr,
		gossipPort: defaultGossipPort, logFormat: "text", logLevel: "info", configFile: defaultConfigFile, group: defaultGroup,
		imageGCFree: defaultImageGCFree, imageExpiry: defaultImageExpiry,
	}
	f := &command.Flags{}
	d.local(f)
	f.Text(&d.socket, "socket", "Path of the API socket").Def(command.DefaultSocket)
	f.Text(&d.group, "group", `Group that may use the API socket, or "" for root only`).Def(defaultGroup)
	f.Text(&d.configFile, "config-file", "YAML file whose keys are the names of these flags").Def(defaultConfigFile)
	f.Add(&d.tlsNames, "list", "tls-san", "Extra DNS name or IP address in this manager's certificate, repeatable")
	f.Add(&address{p: &d.listen, port: "2377"}, "address", "listen-addr", "Listen address (format: IP[:PORT])").Def(nodeaddr.DefaultListenAddr)
	f.Add(&address{p: &d.advertise, port: "2377", asGiven: true}, "address", "advertise-addr", "Address advertised to other nodes (format: IP|INTERFACE[:PORT])")
	f.Choice(&d.logFormat, "log-format", "Log format", "text", "json").Def("text")
	f.Choice(&d.logLevel, "log-level", "Minimum log level", "debug", "info", "warn", "error").Def("info")
	f.Add(&address{p: &d.metrics, examplePort: "9323"}, "address", "metrics-addr", "Serve /metrics, /healthz, /livez and /readyz over HTTP at this address (format: IP:PORT)")
	f.Add(&address{p: &d.uiAddr, examplePort: "9443"}, "address", "ui-addr", "Serve the web dashboard over HTTPS at this address (format: IP:PORT)")
	f.Text(&d.uiCert, "ui-cert", "Certificate file of the dashboard, instead of a self-signed one")
	f.Text(&d.uiKey, "ui-key", "Key file for --ui-cert")
	f.Add(&d.uiHosts, "list", "ui-host", "Extra DNS name or IP address of the dashboard, repeatable")
	f.Text(&d.unlockKeyFile, "unlock-key-file", "Unlock a locked manager with the key in this file")
	f.Add(&command.Span{P: &d.electionTimeout, Least: 500 * time.Millisecond}, "duration", "election-timeout", "Time without a leader heartbeat before an election, at most 2s").Def("500ms")
	f.Add(&command.Span{P: &d.diskTimeout, Least: time.Second}, "duration", "disk-timeout", "Time a Raft log write may take before other managers take over").Def("5s")
	f.Add(&command.Integer{P: &d.imageGCFree, Min: 0, Max: 100}, "percent", "image-gc-free",
		"Remove the build cache and old images below this percentage of free disk space, or 0 for never").Def(strconv.Itoa(defaultImageGCFree))
	f.Add(&command.Span{P: &d.imageExpiry}, "duration", "image-expiry", "Remove images that no revision has used for this long, or 0 for never").Def("72h")
	f.Func(func(text string) error {
		retention, err := timeutil.ParseDuration(text)
		d.logRetention = &retention
		return err
	}, "duration", "log-retention", "Keep the logs of removed tasks for this long, or 0 to delete them").Def("7d")
	f.Func(func(text string) error {
		if err := d.logMaxSize.Set(text); err != nil || d.logMaxSize < 1<<20 {
			return errors.New("must be a size of at least 1M, such as 500M; to keep no logs, set log-retention to 0")
		}
		return nil
	}, "bytes", "log-max-size", "Disk space for the logs of removed tasks").Def("1G")
	f.Add(&d.reservedMemory, "bytes", "reserve-memory", "Memory for the host, which tasks cannot reserve").Wants("a size such as 512M")
	f.Toggle(&d.moved, "moved", "Confirm that the state directory was moved to this machine (needed once)")
	return d, f
}

// DaemonCommand returns `shoal daemon`.
func DaemonCommand(s *command.Shell, daemon DaemonFunc) *command.Command {
	d, f := newDaemonFlags()
	return &command.Command{
		Name: "daemon", Operands: "[OPTIONS]", Short: "Run the shoal daemon (started automatically by init and join)",
		Long:  "Runs in the foreground until SIGTERM or SIGINT. Containers keep running after it exits.\nFlags override the configuration file.",
		Flags: f, Max: 0,
		Run: func(ctx context.Context, _ []string) error { return runDaemon(ctx, s, daemon, d, f) },
	}
}

// local adds the flags that init and join have too, for the daemon they start.
func (d *daemonFlags) local(f *command.Flags) {
	f.Text(&d.stateDir, "state-dir", "State directory").Def(defaultStateDir)
	f.Text(&d.engine, "engine", "Docker Engine that runs the containers (format: unix:///PATH)").Def(command.DefaultEngine)
	f.Add(&command.Integer{P: &d.gossipPort, Min: 1, Max: math.MaxUint16}, "port", "gossip-port", "Gossip port (TCP and UDP)").Def(strconv.Itoa(defaultGossipPort))
}

// tlsNames are extra names for a certificate.
type tlsNames []string

// Set implements command.Value.
func (n *tlsNames) Set(s string) error {
	if len(*n) == pki.MaxNames {
		return fmt.Errorf("at most %d names are allowed", pki.MaxNames)
	}
	if err := pki.CheckName(s); err != nil {
		return err
	}
	*n = append(*n, s)
	return nil
}

func (n *tlsNames) String() string { return strings.Join(*n, ", ") }

// address is IP, INTERFACE, HOST or any of them with a port.
type address struct {
	p       *string
	port    string // added where none is given; "" makes the port mandatory
	asGiven bool   // but do not add it: the daemon knows its port better
	// examplePort is shown in the error for a missing mandatory port.
	examplePort string
}

// Set implements value.
func (a *address) Set(s string) error {
	bad := errors.New(`must be ADDRESS or ADDRESS:PORT, for example "192.0.2.7:2377"`)
	if a.port == "" {
		bad = fmt.Errorf(`must be ADDRESS:PORT, for example "192.0.2.7:%s"`, a.examplePort)
	}
	h, port, err := net.SplitHostPort(s)
	if err != nil {
		if a.port == "" {
			return bad
		}
		h, port = strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"), a.port
		if strings.Contains(h, ":") && net.ParseIP(h) == nil {
			return bad
		}
	}
	if port == "" && a.port != "" {
		port = a.port
	}
	if strings.ContainsAny(h, " /\t\n") || h == "" && a.port != "" {
		return bad
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		return fmt.Errorf("port %q must be a number from 1 to 65535", port)
	}
	*a.p = net.JoinHostPort(h, port)
	if a.asGiven {
		*a.p = s
	}
	return nil
}

func (a *address) String() string {
	if a.p == nil {
		return ""
	}
	return *a.p
}

// refuseLocal: flags for a daemon to be started say nothing to one that runs.
func refuseLocal(f *command.Flags, h command.Host) error {
	for _, name := range []string{"state-dir", "engine", "gossip-port"} {
		if f.Changed(name) {
			return fmt.Errorf("--%s only applies when starting a daemon, but one is already running at %s; stop it or omit the flag", name, h.Addr)
		}
	}
	return nil
}

func answers(socket string) bool { return dialSocket(socket) == nil }

// dialSocket has no timeout. The attempt never waits, so one could only expire because this process is slow.
func dialSocket(socket string) error {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	return c.Close()
}
