package dns

import (
	"slices"

	miekg "github.com/miekg/dns"
)

// maxAliases ends a loop of aliases.
const maxAliases = 8

// followAliases makes q a query for the target of an alias, and looks that up. Stub resolvers
// do not follow a CNAME record themselves.
func (q *query) followAliases(table *Table, f found) found {
	for f.cname != "" && len(q.aliases) < maxAliases {
		target := miekg.Fqdn(f.cname)
		q.aliases = append(q.aliases, &miekg.CNAME{Hdr: header(q.question().Name, miekg.TypeCNAME), Target: target})
		q.msg.Question[0].Name = target
		if q.question().Qtype == miekg.TypeCNAME {
			break
		}
		f = table.find(q.client, f.cname)
	}
	return f
}

// prependAliases turns the response for the target into one for the client's question.
func (q *query) prependAliases(m *miekg.Msg) {
	if q.aliases == nil {
		return
	}
	m.Question = []miekg.Question{q.question()}
	m.Question[0].Name = q.aliases[0].Header().Name
	m.Answer = slices.Concat(q.aliases, m.Answer)
}

func (q *query) relayAliased(reply []byte) []byte {
	var upstream miekg.Msg
	if upstream.Unpack(reply) != nil {
		return q.pack(q.reply(miekg.RcodeServerFailure))
	}
	m := q.reply(upstream.Rcode)
	m.Answer, m.Ns, m.Truncated = upstream.Answer, upstream.Ns, upstream.Truncated
	return q.pack(m)
}
