package command

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"strings"

	"shoal/api/client"
	"shoal/cli/connect/contexts"
)

// DefaultEngine is the socket of the Docker Engine on this machine.
const DefaultEngine = "unix:///var/run/docker.sock"

// Defaults of the daemon on this machine.
const (
	DefaultSocket   = "/run/shoal/shoal.sock"
	DefaultStateDir = "/var/lib/shoal"
)

// Host says which daemon to speak to.
type Host struct {
	Addr          string
	ca, cert, key string
	token         string // secret
	context       string
	// origin names the Docker setting that supplied Addr. Such an address may be a plain engine's.
	origin string
	// stored is the context that supplied Addr, or nil.
	stored *contexts.Context
	// ignored names a Docker setting that has another address.
	ignored string
}

// GlobalFlags returns the flags of the root command.
func (s *Shell) GlobalFlags() *Flags {
	f := &Flags{}
	f.Text(&s.Host.Addr, "host,H", "Daemon to connect to: unix://PATH, ssh://[USER@]HOST[,...], "+
		"or tcp://HOST:PORT[,...] with the TLS flags or SHOAL_TOKEN (env SHOAL_HOST)").Def(client.DefaultHost)
	f.Text(&s.Host.context, "context", "Cluster to connect to: a name from 'shoal context ls' or 'docker context ls'")
	f.Text(&s.Host.ca, "tlscacert", "Trust certificates signed by the CA in this file")
	f.Text(&s.Host.cert, "tlscert", "Client certificate file")
	f.Text(&s.Host.key, "tlskey", "Client key file")
	f.Toggle(&s.showVersion, "version,v", "Print the version and exit")
	return f
}

// Resolve fills in the environment and the default, and refuses what cannot be
// an address.
func (h Host) Resolve(getenv func(string) string) (Host, error) {
	return h.resolve(getenv, hasLocalDaemon())
}

// ResolveNode resolves the host for a command that may start a daemon here. Docker's
// environment is ignored, for later connections too.
func (s *Shell) ResolveNode() (Host, error) {
	if s.Host.context == "" {
		s.Host.Addr = cmp.Or(s.Host.Addr, s.Getenv("SHOAL_HOST"), client.DefaultHost)
	}
	return s.Host.Resolve(s.Getenv)
}

// hasLocalDaemon also counts a stopped daemon, so that a restart cannot redirect commands to another cluster.
func hasLocalDaemon() bool {
	for _, path := range []string{DefaultSocket, DefaultStateDir} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

func (h Host) resolve(getenv func(string) string, local bool) (Host, error) {
	var err error
	name := "--host"
	isImplicit := h.Addr == "" && h.context == "" && getenv("SHOAL_HOST") == ""
	switch {
	case h.Addr != "" && h.context != "":
		return h, &ExitError{Code: CodeFlag, Err: errors.New("conflicting options: specify either --host or --context")}
	case h.Addr != "":
	case h.context != "":
		h, err = h.fromName(getenv, h.context)
	case getenv("SHOAL_HOST") != "":
		h.Addr, name = getenv("SHOAL_HOST"), "SHOAL_HOST"
	case !local:
		h, err = h.fromLogin(getenv)
	}
	if err != nil {
		return h, err
	}
	h.Addr = cmp.Or(h.Addr, client.DefaultHost)
	if isImplicit {
		h.ignored = h.ignoredSetting(getenv)
	}
	h, err = h.withCredentials(getenv)
	if err != nil {
		return h, err
	}
	for _, addr := range client.SplitHosts(h.Addr) {
		one := h
		one.Addr = addr
		if err := one.check(name); err != nil {
			return h, err
		}
		if isSSH(h.Addr) && !isSSH(addr) {
			return h, &ExitError{Code: CodeFlag, Err: fmt.Errorf("%s mixes kinds of addresses: list only ssh:// or only tcp:// addresses", name)}
		}
	}
	return h, nil
}

func (h Host) withCredentials(getenv func(string) string) (_ Host, err error) {
	h.token = cmp.Or(h.token, strings.TrimSpace(getenv("SHOAL_TOKEN")))
	if h.token == "" && h.cert == "" && strings.HasPrefix(h.Addr, "tcp://") {
		h, err = h.withStoredToken(getenv)
	}
	// In a pipeline, the certificates may be those of the engine that builds.
	otherEngine := getenv("DOCKER_HOST") != "" && !slices.Contains(client.SplitHosts(h.Addr), getenv("DOCKER_HOST"))
	if dir := getenv("DOCKER_CERT_PATH"); dir != "" && (h.token == "" || !otherEngine) {
		h = h.withCertificates(dir)
	}
	return h, err
}

func (h Host) check(name string) error {
	const forms = "must be unix:///PATH, ssh://[USER@]HOST or tcp://HOST:PORT"
	u, err := url.Parse(h.Addr)
	switch {
	case err != nil:
	case u.Scheme == "ssh" && u.User != nil && strings.Contains(u.User.String(), ":"):
		return &ExitError{Code: CodeFlag, Err: fmt.Errorf("%s contains a password: use an SSH key instead", u.Redacted())}
	case u.Scheme == "unix" && strings.HasPrefix(h.Addr, "unix:///") && u.Path != "/", u.Scheme == "ssh" && u.Hostname() != "":
		if h.ca != "" || h.cert != "" || h.key != "" {
			return errors.New("--tlscacert, --tlscert and --tlskey require a tcp:// host, not " + h.Addr)
		}
		return nil
	case u.Scheme == "tcp" && u.Hostname() != "" && u.Port() != "" && strings.Trim(u.Path, "/") == "":
		return h.checkTLS()
	}
	if h.origin != "" {
		return fmt.Errorf("cannot use %s: %s; set --host or SHOAL_HOST to a shoal manager", h, forms)
	}
	return &ExitError{Code: CodeFlag, Err: fmt.Errorf("invalid argument %q for %q flag: %s", h.Addr, "-H, "+name, forms)}
}

func (h Host) checkTLS() error {
	if h.token != "" {
		return nil
	}
	if h.ca == "" || h.cert == "" || h.key == "" {
		if h.origin != "" {
			return fmt.Errorf("cannot use %s: shoal requires ca.pem, cert.pem and key.pem from 'shoal certificate', in the context or in DOCKER_CERT_PATH", h)
		}
		return errors.New("a tcp:// host needs all of --tlscacert, --tlscert and --tlskey, or a token in SHOAL_TOKEN")
	}
	for _, f := range [][2]string{{"tlscacert", h.ca}, {"tlscert", h.cert}, {"tlskey", h.key}} {
		if _, err := os.Stat(f[1]); err != nil {
			return BadFlag(f[0], f[1], "must be a readable file: %v", err)
		}
	}
	return nil
}

// String returns the address, the setting that it came from, and the one that it precedes.
func (h Host) String() string {
	var notes []string
	if h.stored != nil {
		notes = append(notes, fmt.Sprintf("context %q", h.stored.Name))
	}
	if h.origin != "" {
		notes = append(notes, "from "+h.origin)
	}
	if h.ignored != "" {
		notes = append(notes, "ignoring "+h.ignored)
	}
	if len(notes) == 0 {
		return h.Addr
	}
	return h.Addr + " (" + strings.Join(notes, ", ") + ")"
}

// Socket is the path of a unix host, "" for others.
func (h Host) Socket() string {
	path, _ := strings.CutPrefix(h.Addr, "unix://")
	if path == h.Addr {
		return ""
	}
	return path
}

// PermissionError explains that this user may not open the socket.
func (h Host) PermissionError() error {
	return fmt.Errorf("permission denied while connecting to the shoal daemon at %s: use sudo, "+
		"or join the socket's group (by default: sudo usermod -aG docker $USER) and log in again", h)
}
