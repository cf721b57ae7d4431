package dnschallenge

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

func TestAWildcardAliasDelegatesNothing(t *testing.T) {
	conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		text := ""
		switch q := query.Question[0]; {
		case strings.HasSuffix(q.Name, ".preview.shop.test."):
			text = q.Name + " CNAME balancer.cloud.test."
		case q.Qtype == dns.TypeSOA && dns.CountLabel(q.Name) == 2:
			text = q.Name + " SOA ns.test. admin.test. 1 1 1 1 1"
		}
		if record, _ := dns.NewRR(text); record != nil {
			reply.Answer = []dns.RR{record}
		}
		_ = w.WriteMsg(reply)
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ActivateAndServe() }) // it ends with the connection
	defer serving.Wait()
	defer conn.Close()
	solver := &Solver{resolver: resolver{conn.LocalAddr().String()}}
	for _, host := range []string{"www.shop.test", "*.preview.shop.test", "pr-7.preview.shop.test"} {
		if record, err := solver.Locate(t.Context(), host); err != nil || record.Zone != "shop.test." {
			t.Errorf("%s: record %s in zone %s: %v", host, record.Name, record.Zone, err)
		}
	}
}
