//go:build docker

package network

import (
	"net"
	"testing"

	"github.com/miekg/dns"

	"shoal/integration/harness"
)

// serveDNS answers every query on addr with one address.
func serveDNS(t testing.TB, ns harness.Namespace, addr, answer string) {
	t.Helper()
	server := &dns.Server{Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(answer)}}
		w.WriteMsg(reply)
	})}
	harness.Must(t, ns.Do(func() (err error) {
		server.PacketConn, err = net.ListenPacket("udp4", harness.At(addr, 53))
		return err
	}))
	done := make(chan error)
	go func() { done <- server.ActivateAndServe() }()
	t.Cleanup(func() { server.PacketConn.Close(); <-done })
}
