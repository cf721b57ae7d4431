package dns

import (
	"math/rand/v2"
	"net/netip"

	miekg "github.com/miekg/dns"
)

// SRV is a service record. Target is a name of the same zone.
type SRV struct {
	Target string
	Port   uint16
}

// services returns SRV records in random order, with equal priorities and weights. Like addresses,
// it creates at most one more than can fit.
func (q *query) services(records []SRV) []miekg.RR {
	const minSize = 20 // bytes of a record
	order := rand.Perm(len(records))
	rrs := make([]miekg.RR, min(len(records), q.size()/minSize+1))
	for i := range rrs {
		r := records[order[i]]
		rrs[i] = &miekg.SRV{Hdr: header(q.question().Name, miekg.TypeSRV), Weight: 1, Port: r.Port, Target: r.Target + "."}
	}
	return rrs
}

// addTargets adds the addresses of SRV targets to m if all of them fit. Otherwise clients look
// them up, which costs less than a truncated answer.
func (q *query) addTargets(m *miekg.Msg, z *Zone) {
	before, seen := len(m.Extra), map[string]bool{}
	for _, rr := range m.Answer {
		srv, ok := rr.(*miekg.SRV)
		if !ok || seen[srv.Target] {
			continue
		}
		seen[srv.Target] = true
		for _, a := range z.Names[srv.Target[:len(srv.Target)-1]] {
			m.Extra = append(m.Extra, addressRecord(srv.Target, a))
		}
	}
	if m.Len() > q.size() {
		m.Extra = m.Extra[:before]
	}
}

func addressRecord(name string, a netip.Addr) miekg.RR {
	if a.Is4() {
		return &miekg.A{Hdr: header(name, miekg.TypeA), A: a.AsSlice()}
	}
	return &miekg.AAAA{Hdr: header(name, miekg.TypeAAAA), AAAA: a.AsSlice()}
}
