package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/docker/docker/client"

	"shoal/api/runspec"
)

// DefaultHost is the socket of the daemon on this machine.
const DefaultHost = "unix:///run/shoal/shoal.sock"

// DefaultEngine is the socket of the Docker Engine on this machine.
const DefaultEngine = "unix:///var/run/docker.sock"

// Host says which daemon to speak to.
type Host struct {
	Addr          string
	ca, cert, key string
}

func (s *Shell) GlobalFlags() *Flags {
	f := &Flags{}
	f.Text(&s.Host.Addr, "host,H", "Daemon to connect to: unix://PATH, or tcp://HOST:PORT with the TLS flags (env SHOAL_HOST)").Def(DefaultHost)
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
		h.Addr = DefaultHost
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

// Conn is a connection to the daemon's API.
type Conn struct {
	API  *client.Client
	base string // for requests beside Docker's API
}

// Connect makes the client on first use; it sends nothing yet.
func (s *Shell) Connect() (*client.Client, error) {
	if s.Conn != nil {
		return s.Conn.API, nil
	}
	h, err := s.Host.Resolve(s.Getenv)
	if err != nil {
		return nil, err
	}
	opts := []client.Opt{client.WithHost(h.Addr), client.WithAPIVersionNegotiation(), client.WithUserAgent("shoal/" + s.Version)}
	base := "http://shoal"
	if h.Socket() == "" {
		opts = append(opts, client.WithTLSClientConfig(h.ca, h.cert, h.key))
		base = "https://" + strings.TrimPrefix(h.Addr, "tcp://")
	}
	api, err := client.NewClientWithOpts(opts...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", h.Addr, err)
	}
	s.Conn = &Conn{API: api, base: base}
	return api, nil
}

// GetJSON asks for something that Docker's API does not have.
func (s *Shell) GetJSON(ctx context.Context, path string, into any) error {
	return s.CallJSON(ctx, http.MethodGet, path, nil, into)
}

// PostJSON sends something that Docker's API does not have.
func (s *Shell) PostJSON(ctx context.Context, path string, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return s.CallJSON(ctx, http.MethodPost, path, bytes.NewReader(data), into)
}

func (s *Shell) CallJSON(ctx context.Context, method, path string, content io.Reader, into any) error {
	return s.CallWith(ctx, method, path, http.Header{}, content, into)
}

func (s *Shell) CallWith(ctx context.Context, method, path string, header http.Header, content io.Reader, into any) error {
	api, err := s.Connect()
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, method, s.Conn.base+path, content)
	if err != nil {
		return err
	}
	req.Header = header
	req.Header.Set("Content-Type", "application/json")
	resp, err := api.HTTPClient().Do(req)
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("request to %s: %w: %w", api.DaemonHost(), ErrUnreachable, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 256<<20)) // 256 MiB: far above 25 revisions of a stack with large configs
	if err != nil {
		return fmt.Errorf("read response from %s: %w", path, err)
	}
	if resp.StatusCode/100 != 2 {
		return DaemonError(resp.StatusCode, body)
	}
	if into == nil {
		return nil
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("decode response from %s: %w", path, err)
	}
	return nil
}

// refusal is an error that the daemon has answered with.
type refusal struct{ text string }

func (r refusal) Error() string { return "Error response from daemon: " + r.text }

// missing is a refusal because there is no such thing.
type missing struct{ refusal }

// NotFound makes it one that errdefs knows.
func (missing) NotFound() {}

func DaemonError(status int, body []byte) error {
	var m struct {
		Message string `json:"message"`
	}
	r := refusal{http.StatusText(status)}
	if json.Unmarshal(body, &m) == nil && m.Message != "" {
		r.text = m.Message
	}
	if status == http.StatusNotFound {
		return missing{r}
	}
	return r
}

// Stream sends and receives what may be large. An answer that is no success is
// an error.
func (s *Shell) Stream(ctx context.Context, method, path string, header http.Header, content io.Reader) (*http.Response, error) {
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, s.Conn.base+path, content)
	if err != nil {
		return nil, err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := api.HTTPClient().Do(req)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("request to %s: %w: %w", api.DaemonHost(), ErrUnreachable, err)
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // what there is of it
		return nil, DaemonError(resp.StatusCode, body)
	}
	return resp, nil
}

// RunOf reads the run spec out of a service as the daemon sent it.
func RunOf(raw []byte) (*runspec.Spec, error) {
	var service struct {
		Spec struct {
			Run *runspec.Spec `json:"Run"`
		} `json:"Spec"`
	}
	if err := json.Unmarshal(raw, &service); err != nil {
		return nil, fmt.Errorf("decode the service: %w", err)
	}
	return service.Spec.Run, nil
}
