// Package remote runs commands on other hosts. It uses the user's ssh program, so that
// ~/.ssh/config, agents, jump hosts and prompts for host keys work as they do in a terminal.
package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"shoal/cli/connect/stdiomux"
	"shoal/internal/text/shellword"
)

// searchPath is set for every script, because sudo omits /usr/local/bin on some distributions.
const searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin"

// ErrSudoPassword means that the user must call UsePassword before commands can run as root.
var ErrSudoPassword = errors.New("sudo refuses to run without a password")

// Session runs commands as root on one host. After Login, it is safe for concurrent use.
type Session struct {
	Destination

	controlDir string   // holds the socket of the shared connection; empty if there is none
	sudo       []string // the words before a command; empty for root
	password   string   // secret; a line that sudo reads before the command's input
}

// Login describes the user's side of an SSH connection, as the host sees it.
type Login struct {
	User string
	Root bool
	// Server is the host's own end of the connection, as IP:PORT.
	Server string
}

// New returns a session without connecting. Close ends its connection.
func New(d Destination) *Session {
	s := &Session{Destination: d}
	if runtime.GOOS == "windows" { // its ssh cannot share connections
		return s
	}
	// The path of a socket has about 100 bytes, which TMPDIR can exceed.
	s.controlDir, _ = os.MkdirTemp("/tmp", "shoal-ssh-") // without it, each command connects again
	return s
}

// Close ends the shared connection.
func (s *Session) Close(ctx context.Context) {
	if s.controlDir == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if _, err := os.Stat(s.controlSocket()); err == nil {
		_, _ = runSSH(ctx, nil, s.args([]string{"-O", "exit"})) // otherwise ControlPersist ends it
	}
	_ = os.RemoveAll(s.controlDir) // at most an empty directory remains
}

func (s *Session) controlSocket() string { return filepath.Join(s.controlDir, "socket") }

// Login connects, and finds out how to become root.
func (s *Session) Login(ctx context.Context) (Login, error) {
	const script = `echo; echo "shoal-login $(id -u) $(id -un) $(command -v sudo || echo none) $SSH_CONNECTION"`
	out, err := s.exec(ctx, strings.NewReader(script), "sh")
	if err != nil {
		route, _ := s.Route(ctx) // without it, the error gets no advice
		return Login{}, withLoginAdvice(err, s.Destination, route)
	}
	noise, line, _ := strings.Cut(out, "shoal-login ")
	fields := strings.Fields(line)
	switch {
	case len(fields) < 3:
		return Login{}, fmt.Errorf("the login runs no commands: %s", lastLines(out))
	case strings.TrimSpace(noise) != "":
		return Login{}, fmt.Errorf("the shell's startup files print %q: make them silent for sessions without a terminal", lastLines(noise))
	}
	login := Login{User: fields[1], Root: fields[0] == "0"}
	if len(fields) >= 7 {
		login.Server = net.JoinHostPort(fields[5], fields[6])
	}
	if login.Root {
		return login, nil
	}
	if fields[2] == "none" {
		return login, fmt.Errorf("%s is not root, and sudo is not installed: log in as root", login.User)
	}
	// -k ignores a cached password, which could expire during the run.
	s.sudo = []string{"sudo", "-k", "-n"}
	if _, err := s.exec(ctx, nil, "true"); err != nil {
		return login, fmt.Errorf("%w (%w)", ErrSudoPassword, err)
	}
	return login, nil
}

// UsePassword checks the password for sudo, and keeps it in memory for later commands.
func (s *Session) UsePassword(ctx context.Context, password string) error {
	s.sudo = []string{"sudo", "-k", "-S", "--prompt="}
	s.password = password + "\n"
	_, err := s.exec(ctx, nil, "true")
	return err
}

// Run runs a shell script as root, and returns its standard output. The script ends at the first
// command that fails. It travels on standard input, so no command line shows its content.
func (s *Session) Run(ctx context.Context, script string) (string, error) {
	// The shell reads the whole group before it runs any of it.
	group := "{\nexport PATH=" + searchPath + " LC_ALL=C\ncd /\n" + script + "\n} </dev/null\n"
	return s.exec(ctx, strings.NewReader(group), "sh", "-eu")
}

// Upload decompresses a gzip stream into an executable file.
func (s *Session) Upload(ctx context.Context, compressed io.Reader, path string) error {
	const script = `umask 022 && mkdir -p "${1%/*}" && rm -f "$1" && gzip -dc >"$1" && chmod 755 "$1" && sync "$1"`
	_, err := s.exec(ctx, compressed, "sh", "-c", script, "sh", path)
	return err
}

// Open starts a program as root, and returns its standard input and output as a connection.
// As for a dial, the connection outlasts the context.
func (s *Session) Open(ctx context.Context, argv ...string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	argv = append([]string{"env", "PATH=" + searchPath}, argv...)
	process, err := start(s.Host, s.args(nil, argv...))
	if err != nil {
		return nil, err
	}
	conn := stdiomux.Conn{Stream: process}
	if _, err := io.WriteString(conn, s.password); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func (s *Session) exec(ctx context.Context, input io.Reader, argv ...string) (string, error) {
	var stdin io.Reader = strings.NewReader(s.password)
	if input != nil {
		stdin = io.MultiReader(stdin, input)
	}
	return runSSH(ctx, stdin, s.args(nil, argv...))
}

// args returns the arguments of ssh that run argv as root.
func (s *Session) args(options []string, argv ...string) []string {
	args := append(baseOptions(), "-o", "ServerAliveInterval=15")
	if s.controlDir != "" {
		args = append(args, "-o", "ControlMaster=auto", "-o", "ControlPersist=10m", "-S", s.controlSocket())
	}
	args = slices.Concat(args, options, s.Destination.args())
	if len(argv) == 0 {
		return args
	}
	return append(args, shellword.Join(slices.Concat(s.sudo, argv)))
}

func runSSH(ctx context.Context, stdin io.Reader, args []string) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "ssh", args...) //nolint:gosec // Parse has checked the destination
	cmd.Stdin = stdin
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = 2 * time.Second // a jump host's ssh outlives the command, and keeps standard error open
	err := cmd.Run()
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return stdout.String(), nil
	case ctx.Err() != nil:
		return "", ctx.Err()
	case strings.TrimSpace(stderr.String()) != "":
		return stdout.String(), errors.New(lastLines(stderr.String()))
	}
	return stdout.String(), fmt.Errorf("ssh: %w", err)
}

// lastLines returns the end of a program's output, which usually has the reason for a failure.
func lastLines(text string) string {
	const maxLines = 20
	lines := strings.Split(strings.TrimSpace(strings.ReplaceAll(text, "\r", "")), "\n")
	return strings.Join(lines[max(0, len(lines)-maxLines):], "\n    ")
}
