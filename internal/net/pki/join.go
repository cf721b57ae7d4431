package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/backoff"
)

// maxHops is how often a join follows a manager's word to the leader before
// it starts again at the address the user gave.
const maxHops = 3

// slowHandshake separates a busy manager that gives a handshake up from a program that refuses it.
const slowHandshake = time.Second

// FetchJoin asks the manager at addr to let this node in. The token is sent
// only to a manager that shows the root certificate named in it. A manager
// without a leader at the moment is asked again until ctx ends; one that is
// not the leader may name it. A node that shows an earlier certificate, and is not
// taken back, gets an errdefs.ErrConflict: it may join as another one.
func FetchJoin(ctx context.Context, addr string, token Token, request JoinRequest) (*JoinResponse, error) {
	request.Token = token.Text()
	// 200ms: an election takes a second; 2s: the user is watching.
	pause := backoff.Backoff{Min: 200 * time.Millisecond, Max: 2 * time.Second}
	target, hops := addr, 0
	for {
		response, err := joinOnce(ctx, target, token, request)
		if err == nil {
			return response, nil
		}
		if target == addr && !errdefs.IsUnavailable(err) || terminal(err) {
			return nil, fmt.Errorf("join through %s: %w", target, err)
		}
		var elsewhere *misdirected
		if errors.As(err, &elsewhere) && elsewhere.leader != "" && hops < maxHops {
			target, hops = elsewhere.leader, hops+1
			continue
		}
		target, hops = addr, 0
		if wait := pause.Wait(ctx); wait != nil {
			if elsewhere != nil {
				return nil, errdefs.ErrUnavailable.WithMessage(fmt.Sprintf("join through %s: the cluster has no reachable leader: more than half of the managers must be online", addr))
			}
			return nil, fmt.Errorf("join through %s: %w: %w", addr, err, wait)
		}
	}
}

// terminal reports whether asking again, here or elsewhere, is pointless.
func terminal(err error) bool {
	return errdefs.IsInvalidArgument(err) || errdefs.IsPermissionDenied(err) || errdefs.IsResourceExhausted(err) || errdefs.IsConflict(err) ||
		errdefs.IsFailedPrecondition(err)
}

func joinOnce(ctx context.Context, addr string, token Token, request JoinRequest) (*JoinResponse, error) {
	verify := func(cs tls.ConnectionState) error { return verifyJoin(cs, token) }
	response, err := knock[JoinResponse](ctx, addr, JoinPath, verify, request)
	if err != nil {
		return nil, err
	}
	return response, checkJoin(response, token)
}

// knock asks behind the join door of the manager at addr, once verify has found
// that it is one.
func knock[T any](ctx context.Context, addr, path string, verify func(tls.ConnectionState) error, body any) (*T, error) {
	dialer := tls.Dialer{Config: &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{JoinProtocol},
		InsecureSkipVerify: true, // host names mean nothing here: verify decides
		VerifyConnection:   verify,
	}}
	began := time.Now()
	conn, err := DialTLS(ctx, &dialer, addr)
	isCut := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	if isCut && time.Since(began) > slowHandshake {
		return nil, fmt.Errorf("the handshake took too long: %w: %w", err, errdefs.ErrUnavailable)
	}
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	defer transport.CloseIdleConnections()
	defer conn.Close()
	return post[T](ctx, &http.Client{Transport: transport}, "https://"+addr+path, body)
}

// verifyJoin accepts a manager whose certificate comes from the root that the
// token names.
func verifyJoin(cs tls.ConnectionState, token Token) error {
	if cs.NegotiatedProtocol != JoinProtocol {
		return fmt.Errorf("peer is not a shoal manager: it does not support %s: %w", JoinProtocol, errdefs.ErrInvalidArgument)
	}
	chain := cs.PeerCertificates
	root := chain[len(chain)-1] // a server shows at least one certificate
	if !root.IsCA || Digest(root) != token.Digest {
		return ErrWrongRoot
	}
	if err := verifyChain(root, chain, x509.ExtKeyUsageServerAuth, time.Now()); err != nil {
		// Often a clock: the error names this one and the certificate's times.
		return fmt.Errorf("certificate of manager: %w: %w", err, errdefs.ErrPermissionDenied)
	}
	peer, err := IdentityOf(chain[0])
	if err != nil {
		return err
	}
	if peer.Role != RoleManager {
		return fmt.Errorf("%s does not accept joins: join through a manager: %w", peer, errdefs.ErrInvalidArgument)
	}
	return nil
}

// checkJoin makes sure that what came back fits the token, so that a confused
// manager cannot leave a node with an identity that nobody accepts.
func checkJoin(r *JoinResponse, token Token) error {
	root, err := ParseCert(r.RootCert)
	if err != nil {
		return fmt.Errorf("root certificate in response: %w", err)
	}
	if Digest(root) != token.Digest {
		return ErrWrongRoot
	}
	_, got, err := ReadEarlier(r.Certificate, r.RootCert)
	if err != nil {
		return fmt.Errorf("response: %w", err)
	}
	if want := (Identity{r.NodeID, r.Role, r.ClusterID}); got != want {
		return fmt.Errorf("certificate in response identifies %s, expected %s: %w", got, want, errdefs.ErrPermissionDenied)
	}
	return nil
}
