package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/id"
)

// UserTokenPrefix begins every token of a user.
const UserTokenPrefix = "SHMUSR-1-"

// UserToken identifies a user of the API. Like a join token, it pins the cluster's root CA.
type UserToken struct{ digest, secret string }

// NewUserToken returns a random token for the cluster with this root.
func NewUserToken(root *x509.Certificate) UserToken {
	raw := make([]byte, 16)
	rand.Read(raw) // it never fails
	return UserToken{Digest(root), id.Base36(raw, secretLength)}
}

// ParseUserToken reads the result of Text. Its error does not contain the text.
func ParseUserToken(text string) (UserToken, error) {
	rest, ok := strings.CutPrefix(text, UserTokenPrefix)
	digest, secret, _ := strings.Cut(rest, "-")
	if !ok || len(digest) != digestLength || len(secret) != secretLength || !isBase36(digest+secret) {
		return UserToken{}, errdefs.ErrUnauthenticated.WithMessage(`invalid token: copy the whole token that "shoal token create" printed; it starts with ` + UserTokenPrefix)
	}
	return UserToken{digest, secret}, nil
}

// Text returns the whole token, including its secret.
func (t UserToken) Text() string { return UserTokenPrefix + t.digest + "-" + t.secret }

// String hides the secret.
func (t UserToken) String() string { return UserTokenPrefix + t.digest + "-…" }

// Hash is what the cluster stores. It covers the digest, so that a token has one spelling.
func (t UserToken) Hash() string { return hex.EncodeToString(HashSecret(t.Text())) }

// ClientTLS trusts only managers, so that the token is never sent to a worker. Their
// root must be the one that the token pins, or else the given one.
func (t UserToken) ClientTLS(trusted *x509.Certificate) *tls.Config {
	return managerTLS(trusted, func(root *x509.Certificate) error {
		if Digest(root) != t.digest {
			return errdefs.ErrPermissionDenied.WithMessage("the token belongs to another cluster, or the root CA was rotated: create a new token, or pass the current root with --tlscacert")
		}
		return nil
	})
}

// CAHash identifies a root to those who have no token yet.
func CAHash(root *x509.Certificate) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(root.Raw)) }

// AnonymousTLS is UserToken.ClientTLS for a root that a CAHash pins.
func AnonymousTLS(caHash string, trusted *x509.Certificate) *tls.Config {
	return managerTLS(trusted, func(root *x509.Certificate) error {
		if !strings.EqualFold(CAHash(root), caHash) {
			return errdefs.ErrPermissionDenied.WithMessage(`the CA hash is that of another cluster, or the root CA was rotated: ` +
				`ask an admin for the hash from "shoal provider ls --format '{{.CAHash}}'"`)
		}
		return nil
	})
}

func managerTLS(trusted *x509.Certificate, checkRoot func(*x509.Certificate) error) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the root and the role instead of a host name
		VerifyConnection: func(cs tls.ConnectionState) error {
			chain := cs.PeerCertificates
			root := chain[len(chain)-1] // a server presents at least one
			if trusted != nil {
				root = trusted
			} else if err := checkRoot(root); err != nil {
				return err
			}
			if err := verifyChain(root, chain, x509.ExtKeyUsageServerAuth, time.Now()); err != nil {
				return fmt.Errorf("certificate of the manager: %w", err)
			}
			peer, err := IdentityOf(chain[0])
			if err == nil && peer.Role != RoleManager {
				err = errdefs.ErrPermissionDenied.WithMessage(peer.String() + " does not accept tokens: connect to a manager")
			}
			return err
		},
	}
}
