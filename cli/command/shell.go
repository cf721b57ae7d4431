package command

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	docker "github.com/docker/docker/client"

	"shoal/api/client"
	"shoal/cli/connect/contexts"
	"shoal/cli/localfile"
	"shoal/internal/apierr"
	"shoal/internal/text/textfile"
)

// Shell is one run of the command line: its streams, its connection and the
// values of the global flags.
type Shell struct {
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Version string
	Getenv  func(string) string
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error) // replaces the host's, in tests
	// DirectoryContext returns the x-context of the compose file in the working directory, or "".
	DirectoryContext func() string
	// PullOnly is the one tag whose builds get a newer base image, in the automatic update of a Git source.
	PullOnly string
	// IsSource means that a Git source runs the command.
	IsSource bool

	Host        Host           // values of the global flags
	showVersion bool           // value of --version, which is looked for before parsing
	Root        *Command       // the tree, for help and completion
	client      *client.Client // made by the first command that needs it
	connected   Host           // the resolved host of client
	connection  *connection
	document    document
	warnings    []string

	newContextName string // value of --name
	builtStack     string // from PreferBuilder
	hasReadFile    bool   // from UseFileContext
}

// ConnectionError explains a request that got no response. hint is the advice for a socket without a daemon.
func (s *Shell) ConnectionError(err error, hint string) error {
	h := s.connected
	if ssh := s.sshTransport(); ssh != nil && ssh.Err() != nil {
		err = ssh.Err()
	}
	switch {
	case h.Socket() == "":
		// The request's URL and Docker's advice about its own daemon would mislead.
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err
		} else if docker.IsErrConnectionFailed(err) {
			err = errors.New("no response; check the address, the firewall and that the daemon is running")
		}
		if _, ok := errors.AsType[x509.HostnameError](err); ok {
			err = fmt.Errorf("%w; add the name to the manager's tls-san setting", err)
		}
		if apierr.ReasonOf(err) == apierr.BadCertificate {
			err = fmt.Errorf(`%w; the certificate has expired, or the root CA was rotated: ask an admin for a new one from "shoal certificate"`, err)
		}
		return fmt.Errorf("cannot connect to the shoal daemon at %s: %w", h, err)
	case errors.Is(err, fs.ErrPermission):
		return h.PermissionError()
	}
	if h.Addr == client.DefaultHost && !hasLocalDaemon() {
		hint += "\n" + s.noClusterHint()
	}
	return fmt.Errorf("cannot connect to the shoal daemon at %s: %s", h, hint)
}

func (s *Shell) noClusterHint() string {
	store, _ := contexts.Load(s.ConfigDir()) // a damaged file has nothing to select
	if len(store.All()) > 0 {
		return "To use a stored cluster, see 'shoal context ls', and run 'shoal context use NAME'."
	}
	return "To use other hosts, create a cluster with 'shoal cluster create USER@HOST', or connect to one with 'shoal login' or --host."
}

// InterruptedError adds the reason to the error of a stream that a revocation has cut.
func (s *Shell) InterruptedError(ctx context.Context, err error) error {
	if s.client == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if _, reason := s.client.Whoami(ctx); errdefs.IsUnauthorized(reason) {
		return fmt.Errorf("%w: %w", err, reason)
	}
	return err
}

// PrintJSON prints v as indented JSON.
func (s *Shell) PrintJSON(v any) error {
	enc := json.NewEncoder(s.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "    ")
	return enc.Encode(v)
}

// Warn prints the non-empty warnings to standard error.
func (s *Shell) Warn(warnings []string) {
	for _, w := range warnings {
		if w != "" {
			fmt.Fprintln(s.Err, w)
			s.warnings = append(s.warnings, w)
		}
	}
}

// Warnings returns what Warn has printed.
func (s *Shell) Warnings() []string { return s.warnings }

// Confirm asks a question that is answered with y.
func (s *Shell) Confirm(question string) bool {
	s.AnnounceCluster()
	fmt.Fprint(s.Out, question+" [y/N] ")
	answer, _ := bufio.NewReader(s.In).ReadString('\n') // no answer is no
	fmt.Fprintln(s.Out)
	return strings.EqualFold(strings.TrimSpace(answer), "y")
}

// ReadValue returns the text of a small file without surrounding space, or of standard input for "-". Its error names the flag, if there is one.
func (s *Shell) ReadValue(flag, path string) (string, error) {
	const maxBytes = localfile.MaxSize
	data, err := localfile.ReadStream(path, s.In, maxBytes)
	if err != nil && flag != "" {
		err = fmt.Errorf("--%s: %s: %w", flag, localfile.DisplayName(path), err)
	}
	return strings.TrimSpace(string(textfile.ToUTF8(data))), err
}
