package certificate

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/api/ingress"
	"shoal/internal/test/acmetest"
	"shoal/raftstore/state"
)

const tsigSecret = "c2VjcmV0IG9mIHRoZSB0ZXN0"

// zones serves a.test, which accepts signed updates, and b.test, which delegates its challenges to that.
type zones struct {
	mu      sync.Mutex
	records []dns.RR
	created int
	refuses bool
}

func (z *zones) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	reply := new(dns.Msg).SetReply(query)
	q := query.Question[0]
	switch {
	case query.Opcode == dns.OpcodeUpdate && (z.refuses || query.IsTsig() == nil || w.TsigStatus() != nil || q.Name != "a.test."):
		reply.Rcode = dns.RcodeRefused
	case query.Opcode == dns.OpcodeUpdate:
		z.update(query.Ns[0])
	case q.Qtype == dns.TypeSOA && dns.CountLabel(q.Name) == 2:
		reply.Answer = []dns.RR{&dns.SOA{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, Ns: ".", Mbox: "."}}
	default:
		if q.Name == "_acme-challenge.b.test." {
			reply.Answer = []dns.RR{&dns.CNAME{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeCNAME, Class: q.Qclass}, Target: "b.a.test."}}
			q.Name = "b.a.test."
		}
		for _, rr := range z.records {
			if rr.Header().Name == q.Name && q.Qtype == dns.TypeTXT {
				reply.Answer = append(reply.Answer, rr)
			}
		}
	}
	w.WriteMsg(reply)
}

func (z *zones) update(change dns.RR) {
	z.records = slices.DeleteFunc(z.records, func(rr dns.RR) bool { return slices.Equal(rr.(*dns.TXT).Txt, change.(*dns.TXT).Txt) })
	if change.Header().Class != dns.ClassNONE {
		z.records = append(z.records, change)
		z.created++
	}
}

func (z *zones) count() (present, created int) {
	z.mu.Lock()
	defer z.mu.Unlock()
	return len(z.records), z.created
}

func (z *zones) refuse(refuses bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.refuses = refuses
}

func (f fixture) useDNS(c acmetest.Config) (*zones, *acmetest.Authority) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.t.Fatal(err)
	}
	z := &zones{}
	server := &dns.Server{
		Listener: listener, Handler: z, TsigSecret: map[string]string{"shoal.": tsigSecret},
		MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
	}
	go server.ActivateAndServe()
	f.t.Cleanup(func() { listener.Close() })
	c.Resolver = listener.Addr().String()
	ca := acmetest.Start(f.t, c)
	cluster := &state.Cluster{FeatureLevel: state.Level, Routing: ingress.Settings{
		ACMEEmail: "a@shop.test", ACMEDirectory: ca.Directory, ACMERoots: ca.APIRoot,
		DNS: ingress.DNSSettings{Provider: ingress.RFC2136, Secret: "tsig", Server: c.Resolver, Resolver: c.Resolver},
	}}
	cluster.ID = "cluster"
	f.Put(cluster)
	key := &state.Secret{}
	key.ID = "key"
	key.Spec.Name = "tsig"
	key.Spec.Data = []byte("\ufeffkey \"shoal\" {\r\n\talgorithm hmac-sha256;\r\n\tsecret \"" + tsigSecret + "\";\r\n};\r\n")
	f.Put(key)
	return z, ca
}

func hasNoRecord(c *state.Certificate) bool { return c.Challenge == nil }

func TestWildcardsWithDelegation(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	z, ca := f.useDNS(acmetest.Config{})
	hosts := []string{"*.a.test", "*.b.test"}
	f.route(ingress.TLSAuto, hosts...)
	f.lead(t.Context())
	for _, host := range hosts {
		f.issued(host, ca)
		f.await(host, hasNoRecord)
	}
	if present, created := z.count(); present != 0 || created != 2 {
		t.Errorf("%d of %d records are left", present, created)
	}
}

func TestNewLeaderRemovesTheChallengeRecord(t *testing.T) {
	t.Parallel()
	for _, remainingHosts := range [][]string{{"*.a.test"}, nil} {
		f := newFixture(t)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		z, ca := f.useDNS(acmetest.Config{OnRequest: func(r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/chalZ/") {
				cancel()
			}
		}})
		f.route(ingress.TLSAuto, "*.a.test")
		f.lead(ctx)()
		cancel()
		if present, _ := z.count(); present != 1 {
			t.Fatalf("the first leader has left %d records", present)
		}
		f.route(ingress.TLSAuto, remainingHosts...)
		f.lead(t.Context())
		for _, host := range remainingHosts {
			f.issued(host, ca)
		}
		f.await("*.a.test", hasNoRecord)
		if present, _ := z.count(); present != 0 {
			t.Errorf("with the hosts %v, %d records are left", remainingHosts, present)
		}
	}
}

func TestRefusedUpdateIsReported(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	z, ca := f.useDNS(acmetest.Config{})
	z.refuse(true)
	f.route(ingress.TLSAuto, "*.a.test")
	f.lead(t.Context())
	c := f.await("*.a.test", func(c *state.Certificate) bool { return c.Error != "" })
	if !strings.Contains(c.Error, `with REFUSED: check that it is the zone's primary server, and lets the key "shoal" update`) || strings.Contains(c.Error, tsigSecret) {
		t.Errorf("the error is %q", c.Error)
	}
	if c.Challenge != nil && c.Challenge.Failures > 0 {
		t.Errorf("a record that was never created is being removed: %+v", c.Challenge)
	}
	f.await("*.a.test", hasNoRecord)
	z.refuse(false)
	f.issued("*.a.test", ca)
}
