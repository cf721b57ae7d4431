package gitsync

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing/format/pktline"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/transport"
	githttp "github.com/go-git/go-git/v5/plumbing/transport/http"
	gitssh "github.com/go-git/go-git/v5/plumbing/transport/ssh"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"shoal/api/gitspec"
	"shoal/internal/text/textfile"
)

const (
	listTimeout  = 30 * time.Second
	fetchTimeout = 5 * time.Minute
)

// repository is the remote of a source.
type repository struct {
	spec                      gitspec.Spec
	auth                      transport.AuthMethod
	listTimeout, fetchTimeout time.Duration

	session    transport.UploadPackSession
	advertised *packp.AdvRefs
}

// openRepository contacts no server. credential may be empty for HTTPS.
func openRepository(spec gitspec.Spec, credential []byte, tempDir string) (*repository, error) {
	text := strings.TrimSpace(string(textfile.ToUTF8(credential)))
	r := &repository{spec: spec, listTimeout: listTimeout, fetchTimeout: fetchTimeout}
	var err error
	switch {
	case spec.UsesSSH():
		r.auth, err = sshAuth(spec, text+"\n", tempDir)
	case strings.Contains(text, "\n"):
		err = fmt.Errorf("secret %s has several lines: for HTTPS it must be TOKEN or USER:PASSWORD", spec.Secret)
	case text != "":
		user, password, hasUser := strings.Cut(text, ":")
		r.auth = &githttp.BasicAuth{Username: user, Password: password}
		if !hasUser { // GitHub, GitLab and Gitea accept a token with any user
			r.auth = &githttp.BasicAuth{Username: cmp.Or(userOf(spec.URL), "x-access-token"), Password: text}
		}
	}
	return r, err
}

func userOf(address string) string {
	parsed, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return parsed.User.Username()
}

func sshAuth(spec gitspec.Spec, key, tempDir string) (transport.AuthMethod, error) {
	endpoint, err := transport.NewEndpoint(spec.URL)
	if err != nil {
		return nil, err
	}
	signer, err := ssh.ParsePrivateKey([]byte(key))
	if err != nil {
		return nil, fmt.Errorf("secret %s is no private SSH key without a passphrase: create one with ssh-keygen -t ed25519 -N ''", spec.Secret)
	}
	file := filepath.Join(tempDir, "known_hosts")
	if err := os.WriteFile(file, []byte(spec.KnownHosts+"\n"), 0o600); err != nil {
		return nil, err
	}
	known, err := gitssh.NewKnownHostsDb(file)
	if err != nil {
		return nil, fmt.Errorf("invalid known hosts: use the output of ssh-keyscan: %w", err)
	}
	auth := &gitssh.PublicKeys{User: cmp.Or(endpoint.User, "git"), Signer: signer}
	auth.HostKeyCallback = known.HostKeyCallback()
	// Otherwise the server may choose a type of key that the file lacks.
	auth.HostKeyAlgorithms = known.HostKeyAlgorithms(net.JoinHostPort(strings.Trim(endpoint.Host, "[]"), strconv.Itoa(cmp.Or(endpoint.Port, 22))))
	return auth, nil
}

// explain adds the next step to an error of the server.
func (r *repository) explain(err error) error {
	advice := ""
	keyError, isKeyError := errors.AsType[*knownhosts.KeyError](err)
	_, isUntrusted := errors.AsType[x509.UnknownAuthorityError](err)
	unexpected, isUnexpected := errors.AsType[*packp.ErrUnexpectedData](err)
	switch {
	case err == nil:
		return nil
	case isUntrusted:
		advice = "; pass that authority's certificate with --ca-file"
	case errors.Is(err, pktline.ErrInvalidPktLen):
		advice = "; the response is not from Git, so check that this is the URL for cloning"
	case isUnexpected && bytes.Contains(unexpected.Data, []byte("object-format=sha256")):
		return fmt.Errorf("cannot read %s: it uses SHA-256, which a source does not support; use a repository with SHA-1, Git's default", r.spec.URL)
	case errors.Is(err, errTimeout):
		advice = "; check the server and the network"
	case isKeyError && len(keyError.Want) > 0:
		advice = "; the server has another host key than --known-hosts"
	case isKeyError:
		advice = "; --known-hosts has no key for this host name and port"
	case errors.Is(err, transport.ErrAuthenticationRequired), errors.Is(err, transport.ErrAuthorizationFailed):
		advice = "; check that --secret names a token that may read it"
	case errors.Is(err, transport.ErrRepositoryNotFound):
		advice = "; check the URL, and that the credentials may read it"
	case errors.Is(err, transport.ErrEmptyRemoteRepository):
		advice = "; push a commit"
	case r.spec.UsesSSH(): // the library has no type for a refused key
		advice = "; check the URL, and that the repository has the public key of --secret"
	}
	return fmt.Errorf("cannot read %s: %.300s%s", r.spec.URL, strings.TrimRight(err.Error(), ": \r\n"), advice)
}
