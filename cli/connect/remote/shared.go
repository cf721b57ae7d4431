package remote

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/text/shellword"
)

// ConnectTimeout limits the wait for a host's sshd.
const ConnectTimeout = 20 * time.Second

const keepLogin = "ControlPersist=60"

// baseOptions override the settings in ~/.ssh/config that are meant for interactive logins.
func baseOptions() []string {
	return []string{
		"-T", "-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes", "-o", "PermitLocalCommand=no",
		"-o", fmt.Sprint("ConnectTimeout=", ConnectTimeout.Seconds()),
	}
}

// SharedLogin runs programs as the user who logs in. The login stays open for the commands of the
// next minute, because firewalls limit the rate of connections: "ufw limit" refuses the sixth in 30 s.
type SharedLogin struct {
	destination Destination
	route       Route
	sharing     []string // options of ssh
	// isShared is false if ssh cannot share logins here, and ownsSocket also if the user's configuration has a socket.
	isShared, ownsSocket bool
}

// NewSharedLogin reads ssh's configuration, and does not connect.
func NewSharedLogin(ctx context.Context, d Destination) SharedLogin {
	l := SharedLogin{destination: d}
	dir := privateSocketDir()
	if dir == "" {
		return l
	}
	config, err := runSSH(ctx, nil, l.args("-G"))
	if err != nil {
		return l
	}
	l.isShared = true
	l.route, _ = parseConfig(config)
	if strings.Contains(config, "\ncontrolpath ") {
		// Otherwise the end of a command would end the user's own sessions that have joined its login.
		if strings.Contains(config, "\ncontrolpersist no\n") {
			l.sharing = []string{"-o", keepLogin}
		}
		return l
	}
	l.ownsSocket = true
	// Unlike ssh's %C, the whole configuration tells apart equal addresses behind different jump hosts.
	socket := filepath.Join(dir, fmt.Sprintf("%.16x", sha256.Sum256([]byte(config))))
	l.sharing = []string{"-o", "ControlMaster=auto", "-o", keepLogin, "-S", socket}
	return l
}

func (l SharedLogin) args(options ...string) []string {
	return slices.Concat(baseOptions(), []string{"-o", "ServerAliveInterval=5"}, l.sharing, options, l.destination.args())
}

// Start runs a program on the host. It logs in if necessary, but cannot prompt.
func (l SharedLogin) Start(argv ...string) (*Process, error) {
	return start(l.destination.Host, append(l.args(), shellword.Join(argv)))
}

// WithAdvice adds the next step to the error of a failed login.
func (l SharedLogin) WithAdvice(err error) error { return withLoginAdvice(err, l.destination, l.route) }

// Prompt logs in on the terminal, where ssh can ask for a passphrase or about a host key.
// It reports whether Start can now use that login.
func (l SharedLogin) Prompt(ctx context.Context) bool {
	if !l.isShared {
		return false
	}
	_, err := runSSH(ctx, nil, append(l.args(), "true"))
	return err == nil
}

// Expire makes the next program log in again, which applies a change of the user's groups.
func (l SharedLogin) Expire(ctx context.Context) {
	if l.ownsSocket {
		_, _ = runSSH(ctx, nil, l.args("-O", "stop")) // it may have ended already
	}
}
