package dns

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"testing"

	miekg "github.com/miekg/dns"
)

// endpointServer answers from a table that has passed through the standby process's encoding.
func endpointServer(t *testing.T) *Server {
	table := sample()
	z := table.Clients[asker].Zones[0]
	z.SRV = map[string][]SRV{"web": {{"web.svc.shoal", 80}}, "_http._tcp.web": {{"web.svc.shoal", 80}}}
	z.Names["_http._tcp.web"], z.Names["cluster.local"] = nil, nil
	for i := range 200 {
		z.SRV["many"] = append(z.SRV["many"], SRV{fmt.Sprintf("task-%d.many", i), 80})
	}
	z.SRV["db"] = []SRV{{"many", 80}}
	z.Absent, z.Domains = map[string]bool{"peers": true, "cache": true}, []string{"cluster.local"}
	var pipe bytes.Buffer
	var received snapshot
	if err := gob.NewEncoder(&pipe).Encode(snapshotOf(table)); err != nil {
		t.Fatal(err)
	}
	if err := gob.NewDecoder(&pipe).Decode(&received); err != nil {
		t.Fatal(err)
	}
	s := server(t, Config{})
	s.Set(received.table())
	return s
}

func TestEndpointRecords(t *testing.T) {
	s := endpointServer(t)
	for _, tc := range []struct {
		name string
		typ  uint16
		want string
	}{
		{"_http._tcp.web", miekg.TypeSRV, "NOERROR; SRV 0 1 80 web.svc.shoal."},
		{"WEB", miekg.TypeSRV, "NOERROR; SRV 0 1 80 web.svc.shoal."},
		{"_http._tcp.web", miekg.TypeA, "NOERROR; SOA of _http._tcp.web."},
		{"idle", miekg.TypeSRV, "NOERROR; SOA of idle."},
		{"cluster.local", miekg.TypeA, "NOERROR; SOA of cluster.local."},
		{"other.svc.cluster.local", miekg.TypeA, "NXDOMAIN; SOA of cluster.local."},
		{"peers", miekg.TypeA, "NXDOMAIN; SOA of ."},
		{"cache", miekg.TypeA, "NOERROR; A 10.0.3.3"}, // on the client's other network
	} {
		if reply, _ := s.answer(packed(t, question(tc.name, tc.typ)), asker, false); summary(t, reply) != tc.want {
			t.Errorf("%s %s: %s, want %s", tc.name, miekg.TypeToString[tc.typ], summary(t, reply), tc.want)
		}
	}
	if _, forward := server(t, Config{}).answer(packed(t, question("other.svc.cluster.local", miekg.TypeA)), asker, false); forward == nil {
		t.Error("cluster.local is not forwarded on a network without endpoints")
	}
}

func TestSRVAnswersFit(t *testing.T) {
	s := endpointServer(t)
	for _, tc := range []struct {
		name              string
		stream, truncated bool
		answers, extra    int
	}{{"web", false, false, 1, 1}, {"db", false, false, 1, 0}, {"many", false, true, 14, 0}, {"many", true, false, 200, 0}} {
		reply, _ := s.answer(packed(t, question(tc.name, miekg.TypeSRV)), asker, tc.stream)
		var m miekg.Msg
		if err := m.Unpack(reply); err != nil || m.Truncated != tc.truncated || len(m.Answer) < tc.answers || len(m.Extra) != tc.extra {
			t.Errorf("%+v: truncated %v, %d answers, %d extra, error %v", tc, m.Truncated, len(m.Answer), len(m.Extra), err)
		}
	}
}
