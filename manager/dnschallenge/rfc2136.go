package dnschallenge

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"
)

// tsigFudge is the difference between clocks that a signature allows for, in seconds.
const tsigFudge = 300

// rfc2136 sends signed dynamic updates. It handles only TXT records.
type rfc2136 struct {
	server                     string
	keyName, algorithm, secret string
}

var (
	keyNameField   = regexp.MustCompile(`\bkey\s+"?([\w.-]+)"?\s*\{`)
	algorithmField = regexp.MustCompile(`\balgorithm\s+"?([\w-]+)"?\s*;`)
	secretField    = regexp.MustCompile(`\bsecret\s+"([^"]+)"\s*;`)
)

func newRFC2136(server, keyFile string) (provider, error) {
	field := func(pattern *regexp.Regexp) string {
		if match := pattern.FindStringSubmatch(keyFile); match != nil {
			return match[1]
		}
		return ""
	}
	name := field(keyNameField)
	p := &rfc2136{
		server: withPort(server), keyName: dns.CanonicalName(name),
		algorithm: dns.CanonicalName(field(algorithmField)), secret: field(secretField),
	}
	_, err := base64.StdEncoding.DecodeString(p.secret)
	isSupported := slices.Contains([]string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}, p.algorithm)
	switch {
	case name == "" || p.secret == "" || err != nil:
		return nil, errors.New("it must hold a TSIG key as 'tsig-keygen -a hmac-sha256 NAME' prints it")
	case !isSupported:
		return nil, errors.New("the algorithm of its TSIG key is not supported: create one with 'tsig-keygen -a hmac-sha256 NAME'")
	}
	return p, nil
}

func (p *rfc2136) AppendRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return records, p.update(ctx, zone, records, (*dns.Msg).Insert)
}

func (p *rfc2136) DeleteRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return records, p.update(ctx, zone, records, (*dns.Msg).Remove)
}

func (p *rfc2136) update(ctx context.Context, zone string, records []libdns.Record, change func(*dns.Msg, []dns.RR)) error {
	message := new(dns.Msg).SetUpdate(zone)
	for _, record := range records {
		rr := record.RR()
		header := dns.RR_Header{Name: libdns.AbsoluteName(rr.Name, zone), Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: uint32(rr.TTL.Seconds())}
		change(message, []dns.RR{&dns.TXT{Hdr: header, Txt: []string{rr.Data}}})
	}
	message.SetTsig(p.keyName, p.algorithm, tsigFudge, time.Now().Unix())
	client := dns.Client{Net: "tcp", Timeout: requestTimeout, TsigSecret: map[string]string{p.keyName: p.secret}}
	reply, _, err := client.ExchangeContext(ctx, message, p.server)
	switch {
	case reply == nil || reply.Rcode == dns.RcodeSuccess:
		return err
	case reply.Rcode == dns.RcodeServerFailure:
		return fmt.Errorf("%s responded with SERVFAIL: see its log", p.server)
	}
	code := reply.Rcode
	advice := "check that it is the zone's primary server, and lets the key %q update TXT records"
	if signature := reply.IsTsig(); signature != nil && signature.Error != 0 {
		code = int(signature.Error)
		advice = "check that it has the key %q with the same secret and algorithm, and that its clock is right"
	}
	return fmt.Errorf("%s %w with %s: "+advice, p.server, ErrRefused, dns.RcodeToString[code], strings.TrimSuffix(p.keyName, "."))
}
