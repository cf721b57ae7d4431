// Package dnschallenge creates and removes the TXT records of ACME's DNS-01 challenge.
package dnschallenge

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/libdns/cloudflare"
	"github.com/libdns/libdns"

	"shoal/api/ingress"
	"shoal/internal/text/lazyregexp"
	"shoal/raftstore/state"
)

const (
	recordTTL      = time.Minute // the least that Cloudflare accepts
	requestTimeout = 30 * time.Second
)

// ErrNoSecret means that the credentials have been removed.
var ErrNoSecret = errors.New("does not exist")

// ErrRefused means that the provider has certainly not made a change.
var ErrRefused = errors.New("refused the update")

type provider interface {
	libdns.RecordAppender
	libdns.RecordDeleter
}

// Solver changes the zones of one provider.
type Solver struct {
	provider provider
	resolver resolver
}

// New reads the provider's credentials, and does not use the network. Errors do not quote the secret.
// transport carries requests to an HTTP API, and may be nil.
func New(v *state.View, settings ingress.DNSSettings, transport http.RoundTripper) (*Solver, error) {
	secret := v.SecretByName(settings.Secret)
	if secret == nil {
		return nil, fmt.Errorf(`secret %s %w: create it with "shoal secret create %[1]s FILE"`, settings.Secret, ErrNoSecret)
	}
	// Both formats are ASCII, so this decodes what Windows saves.
	text := strings.Map(func(c rune) rune {
		if c == 0 || c > unicode.MaxASCII {
			return -1
		}
		return c
	}, string(secret.Spec.Data))
	s := &Solver{resolver: resolver{address: settings.Resolver}}
	var err error
	if settings.Provider == ingress.Cloudflare {
		s.provider, err = newCloudflare(text, transport)
	} else {
		s.provider, err = newRFC2136(settings.Server, text)
	}
	if err != nil {
		return nil, fmt.Errorf("secret %s: %w", settings.Secret, err)
	}
	return s, nil
}

var apiToken = lazyregexp.New(`^[\w-]{20,}$`)

func newCloudflare(text string, transport http.RoundTripper) (provider, error) {
	token := strings.TrimSpace(text)
	if !apiToken.MatchString(token) {
		return nil, errors.New("it must hold only an API token with the permissions Zone:Read and DNS:Edit")
	}
	return &cloudflare.Provider{APIToken: token, HTTPClient: &http.Client{Transport: transport, Timeout: requestTimeout}}, nil
}

func records(r state.ChallengeRecord) []libdns.Record {
	return []libdns.Record{libdns.TXT{Name: libdns.RelativeName(r.Name, r.Zone), TTL: recordTTL, Text: r.Value}}
}

// Create adds a record. Others with its name stay, because a domain and its wildcard share that name.
func (s *Solver) Create(ctx context.Context, r state.ChallengeRecord) error {
	if _, err := s.provider.AppendRecords(ctx, r.Zone, records(r)); err != nil {
		return fmt.Errorf("create the TXT record %s in zone %s: %w", r.Name, r.Zone, err)
	}
	return nil
}

// Remove succeeds also if the record does not exist.
func (s *Solver) Remove(ctx context.Context, r state.ChallengeRecord) error {
	removed, err := s.provider.DeleteRecords(ctx, r.Zone, records(r))
	if err != nil {
		return fmt.Errorf("remove the TXT record %s from zone %s: %w", r.Name, r.Zone, err)
	}
	if len(removed) == 0 && s.resolver.lackingServer(ctx, r) == "" { // Cloudflare's library takes a failed search for an empty one
		return fmt.Errorf("remove the TXT record %s: the provider did not find it", r.Name)
	}
	return nil
}
