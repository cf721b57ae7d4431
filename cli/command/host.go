package command

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"shoal/api/client"
)

// DefaultEngine is the socket of the Docker Engine on this machine.
const DefaultEngine = "unix:///var/run/docker.sock"

// Host says which daemon to speak to.
type Host struct {
	Addr          string
	ca, cert, key string
}

// GlobalFlags returns the flags of the root command.
func (s *Shell) GlobalFlags() *Flags {
	f := &Flags{}
	f.Text(&s.Host.Addr, "host,H", "Daemon to connect to: unix://PATH, or tcp://HOST:PORT with the TLS flags (env SHOAL_HOST)").Def(client.DefaultHost)
	f.Text(&s.Host.ca, "tlscacert", "Trust certificates signed by the CA in this file")
	f.Text(&s.Host.cert, "tlscert", "Client certificate file")
	f.Text(&s.Host.key, "tlskey", "Client key file")
	f.Toggle(&s.showVersion, "version,v", "Print the version and exit")
	return f
}

// Resolve fills in the environment and the default, and refuses what cannot be
// an address.
func (h Host) Resolve(getenv func(string) string) (Host, error) {
	name := "--host"
	if h.Addr == "" {
		h.Addr, name = getenv("SHOAL_HOST"), "SHOAL_HOST"
	}
	if h.Addr == "" {
		h.Addr = client.DefaultHost
	}
	bad := &ExitError{Code: CodeFlag, Err: fmt.Errorf("invalid argument %q for %q flag: must be unix:///PATH or tcp://HOST:PORT", h.Addr, "-H, "+name)}
	u, err := url.Parse(h.Addr)
	if err != nil {
		return h, bad
	}
	switch {
	case u.Scheme == "unix" && strings.HasPrefix(h.Addr, "unix:///") && u.Path != "/":
		if h.ca != "" || h.cert != "" || h.key != "" {
			return h, errors.New("--tlscacert, --tlscert and --tlskey require a tcp:// host, not " + h.Addr)
		}
		return h, nil
	case u.Scheme == "tcp" && u.Hostname() != "" && u.Port() != "" && strings.Trim(u.Path, "/") == "":
		return h, h.checkTLS()
	}
	return h, bad
}

func (h Host) checkTLS() error {
	if h.ca == "" || h.cert == "" || h.key == "" {
		return errors.New("a tcp:// host needs all of --tlscacert, --tlscert and --tlskey")
	}
	for _, f := range [][2]string{{"tlscacert", h.ca}, {"tlscert", h.cert}, {"tlskey", h.key}} {
		if _, err := os.Stat(f[1]); err != nil {
			return BadFlag(f[0], f[1], "must be a readable file: %v", err)
		}
	}
	return nil
}

// Socket is the path of a unix host, "" for others.
func (h Host) Socket() string {
	path, _ := strings.CutPrefix(h.Addr, "unix://")
	if path == h.Addr {
		return ""
	}
	return path
}

// Connect makes the client on first use; it sends nothing yet.
func (s *Shell) Connect() (*client.Client, error) {
	if s.client != nil {
		return s.client, nil
	}
	h, err := s.Host.Resolve(s.Getenv)
	if err != nil {
		return nil, err
	}
	s.client, err = client.New(client.Config{Host: h.Addr, CAFile: h.ca, CertFile: h.cert, KeyFile: h.key, UserAgent: "shoal/" + s.Version})
	return s.client, err
}
