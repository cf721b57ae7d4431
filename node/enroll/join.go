package enroll

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/dialback"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/internal/net/pki"
	"shoal/node/address"
	"shoal/node/statedir"
)

// CheckJoin validates a request to join, and returns its token.
func CheckJoin(r swarm.JoinRequest) (pki.Token, error) {
	if len(r.RemoteAddrs) == 0 {
		return pki.Token{}, apierr.Invalid("at least 1 RemoteAddr is required to join")
	}
	for _, addr := range r.RemoteAddrs {
		if _, err := address.Remote(addr); err != nil || addr == "" {
			return pki.Token{}, apierr.Invalid("RemoteAddrs: %q is not HOST:PORT of a manager", addr)
		}
	}
	switch r.Availability {
	case "", swarm.NodeAvailabilityActive, swarm.NodeAvailabilityPause, swarm.NodeAvailabilityDrain:
	default:
		return pki.Token{}, apierr.Invalid("Availability: %q is not active, pause or drain", r.Availability)
	}
	if r.JoinToken == "" {
		return pki.Token{}, pki.ErrTokenRefused
	}
	return pki.ParseToken(r.JoinToken)
}

// Join asks for a certificate: as the node that this machine was before, if
// the cluster takes it back, else as a new one.
func (e Enrollment) Join(ctx context.Context, request swarm.JoinRequest, token pki.Token) (*statedir.Record, error) {
	if err := e.Dir.Begin(); err != nil {
		return nil, err
	}
	ask := e.request(request.Availability)
	ask.Token, ask.Level = token.Text(), e.Level
	if e.DialBack {
		ask.Nonce = id.New()
		ask.AddrIsDefault = e.Addrs.IsDefault
		ask.ListensOnAll = address.ListensOnAll(e.Addrs.Listen)
		ask.LocalAddrs = address.Local(e.Addrs.Listen)
		stop, err := dialback.Listen(e.Addrs.Listen, ask.Nonce)
		if err != nil {
			return nil, apierr.Precondition("listen address %s: %v", e.Addrs.Listen, err)
		}
		defer stop()
	}
	if was := e.returning(token); was != nil {
		keyPEM, keyErr := was.KeyPEM()
		csrPEM, err := was.CSR()
		if err := errors.Join(keyErr, err); err != nil {
			return nil, err
		}
		ask.CSR, ask.Certificate = csrPEM, was.CertPEM()
		r, err := e.askManagers(ctx, request.RemoteAddrs, token, ask, keyPEM)
		if !errdefs.IsConflict(err) {
			return r, err
		}
		e.Log.Info("joining with a new node ID", "was", was.Identity().NodeID, "reason", err)
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return nil, err
	}
	ask.CSR, ask.Certificate = csrPEM, nil
	return e.askManagers(ctx, request.RemoteAddrs, token, ask, keyPEM)
}

// askManagers asks one manager after the other.
func (e Enrollment) askManagers(ctx context.Context, remotes []string, token pki.Token, ask pki.JoinRequest, keyPEM []byte) (*statedir.Record, error) {
	var failures error
	for _, remote := range remotes {
		addr, _ := address.Remote(remote) // checked before
		response, err := pki.FetchJoin(ctx, addr, token, ask)
		if err != nil {
			failures = errors.Join(failures, err) // names the address
			continue
		}
		if e.Warn != nil {
			e.Warn(response.Warnings)
		}
		return e.admitted(response, keyPEM, remotes)
	}
	return nil, failures
}

// admitted writes down what the cluster has given this node.
func (e Enrollment) admitted(response *pki.JoinResponse, keyPEM []byte, remotes []string) (*statedir.Record, error) {
	identity, key, err := writeCredential(e.Dir, keyPEM, response.Certificate, response.RootCert)
	if err != nil {
		return nil, err
	}
	r := e.NewRecord(identity)
	r.Managers, r.Era = response.Managers, response.Era
	r.JoinAddrs = otherAddrs(remotes, response.Managers)
	if e.DialBack && e.Addrs.IsDefault && response.Addr != r.Advertise { // the manager has found a better one
		r.Advertise = response.Addr
		r.BehindNAT = !address.IsLocal(response.Addr)
	}
	if err := errors.Join(r.SealGossipKeys(key, response.GossipKeys), r.MakeTunnelKey(key)); err != nil {
		return nil, err
	}
	if err := r.Save(e.Dir.Record()); err != nil {
		return nil, err
	}
	return r, errors.Join(os.RemoveAll(e.Dir.Unfinished()), os.RemoveAll(string(e.Dir.Earlier())))
}

// otherAddrs returns the remotes that no manager advertises.
func otherAddrs(remotes []string, managers []pki.Manager) (list []string) {
	for _, remote := range remotes {
		addr, _ := address.Remote(remote) // checked before
		if !slices.ContainsFunc(managers, func(m pki.Manager) bool { return m.Addr == addr }) {
			list = append(list, addr)
		}
	}
	return list
}
