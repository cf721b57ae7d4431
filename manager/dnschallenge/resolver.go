package dnschallenge

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/raftstore/state"
)

const (
	maxAliases     = 8
	maxNameServers = 8
	queryTimeout   = 3 * time.Second
	// propagationTime is how long one attempt waits for the zone's servers.
	propagationTime = 2 * time.Minute
)

// resolver asks the server at address, or else those of the host.
type resolver struct{ address string }

func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), "53")
}

// Locate returns the name and the zone of the record for a host, which may be a wildcard. It follows CNAME records.
func (s *Solver) Locate(ctx context.Context, host string) (r state.ChallengeRecord, err error) {
	r.Name = dns.Fqdn("_acme-challenge." + strings.TrimPrefix(host, "*."))
	for range maxAliases {
		target, err := s.resolver.delegation(ctx, r.Name)
		if err != nil {
			return r, err
		}
		if target == "" {
			r.Zone, err = s.resolver.zoneOf(ctx, r.Name)
			return r, err
		}
		r.Name = target
	}
	return r, fmt.Errorf("the CNAME records of _acme-challenge for %s form a loop, or more than %d follow each other", host, maxAliases)
}

// delegation returns the target of a name's CNAME record, or "". A wildcard's record, which a random sibling has too,
// delegates nothing: a record with the name itself takes its place.
func (r resolver) delegation(ctx context.Context, name string) (string, error) {
	target, err := r.aliasOf(ctx, name)
	if target == "" {
		return "", err
	}
	_, parent, _ := strings.Cut(name, ".")
	common, err := r.aliasOf(ctx, id.New()+"."+parent)
	if common == target {
		return "", nil
	}
	return target, err
}

func (r resolver) aliasOf(ctx context.Context, name string) (string, error) {
	aliases, err := lookup[*dns.CNAME](ctx, r, name, dns.TypeCNAME)
	if len(aliases) == 0 {
		return "", err
	}
	return dns.CanonicalName(aliases[0].Target), nil
}

func (r resolver) zoneOf(ctx context.Context, name string) (string, error) {
	for _, start := range dns.Split(name) {
		found, err := lookup[*dns.SOA](ctx, r, name[start:], dns.TypeSOA)
		if err != nil {
			return "", err
		}
		if len(found) > 0 {
			return name[start:], nil
		}
	}
	return "", fmt.Errorf("no DNS zone has %s: check the name, or set --dns-resolver", name)
}

// Await returns once the record is visible to the authority.
func (s *Solver) Await(ctx context.Context, r state.ChallengeRecord) error {
	ctx, cancel := context.WithTimeout(ctx, propagationTime)
	defer cancel()
	wait := backoff.Backoff{Min: 250 * time.Millisecond, Max: 5 * time.Second}
	lacking := s.resolver.lackingServer(ctx, r)
	for lacking != "" {
		if wait.Wait(ctx) != nil {
			return fmt.Errorf("the TXT record %s has not reached %s: check the transfers of zone %s, "+
				"or set --dns-resolver if the leader sees an internal zone", r.Name, lacking, r.Zone)
		}
		if latest := s.resolver.lackingServer(ctx, r); latest == "" || ctx.Err() == nil {
			lacking = latest
		}
	}
	return nil
}

// lackingServer describes a server that lacks a record, or returns "". It asks the zone's own servers, because a
// resolver caches that the name did not exist. The resolver decides only if none of them responds, as behind a firewall.
func (r resolver) lackingServer(ctx context.Context, record state.ChallengeRecord) string {
	has := func(server resolver) (bool, error) {
		found, err := lookup[*dns.TXT](ctx, server, record.Name, dns.TypeTXT)
		return slices.ContainsFunc(found, func(txt *dns.TXT) bool { return strings.Join(txt.Txt, "") == record.Value }), err
	}
	isConfirmed := false
	for _, address := range r.nameServers(ctx, record.Zone) {
		found, err := has(resolver{address})
		if err == nil && !found {
			return "the name server " + address
		}
		isConfirmed = isConfirmed || found
	}
	if !isConfirmed {
		isConfirmed, _ = has(r)
	}
	if !isConfirmed {
		return "the resolver"
	}
	return ""
}

// nameServers returns an IPv4 address for each server of a zone that has one.
func (r resolver) nameServers(ctx context.Context, zone string) (addresses []string) {
	servers, _ := lookup[*dns.NS](ctx, r, zone, dns.TypeNS)
	for _, server := range servers[:min(len(servers), maxNameServers)] {
		if found, _ := lookup[*dns.A](ctx, r, server.Ns, dns.TypeA); len(found) > 0 && found[0].A.IsGlobalUnicast() {
			addresses = append(addresses, found[0].A.String())
		}
	}
	return addresses
}

// lookup returns the records that have this very name. A name that does not exist has none.
func lookup[T dns.RR](ctx context.Context, r resolver, name string, kind uint16) (found []T, err error) {
	reply, err := r.exchange(ctx, new(dns.Msg).SetQuestion(name, kind))
	if err != nil {
		return nil, fmt.Errorf("look up %s of %s: %w", dns.TypeToString[kind], name, err)
	}
	for _, rr := range reply.Answer {
		if record, ok := rr.(T); ok && strings.EqualFold(rr.Header().Name, name) {
			found = append(found, record)
		}
	}
	return found, nil
}

func (r resolver) exchange(ctx context.Context, query *dns.Msg) (reply *dns.Msg, err error) {
	servers := []string{r.address}
	if r.address == "" {
		config, err := dns.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil || len(config.Servers) == 0 {
			return nil, errors.New("the leader has no name server in /etc/resolv.conf: set --dns-resolver")
		}
		servers = config.Servers
	}
	for _, server := range servers {
		reply, err = exchangeWith(ctx, withPort(server), query)
		if err == nil {
			break
		}
	}
	return reply, err
}

func exchangeWith(ctx context.Context, server string, query *dns.Msg) (*dns.Msg, error) {
	reply, _, err := (&dns.Client{Timeout: queryTimeout}).ExchangeContext(ctx, query, server)
	if err != nil || reply.Truncated {
		reply, _, err = (&dns.Client{Net: "tcp", Timeout: queryTimeout}).ExchangeContext(ctx, query, server)
	}
	if err == nil && reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("%s responded with %s", server, dns.RcodeToString[reply.Rcode])
	}
	return reply, err
}
