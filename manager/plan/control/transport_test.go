package control

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestSetTransport(t *testing.T) {
	encrypted := state.Transport{Encrypt: true, Step: assignment.EncryptAll}
	settings := func(t api.Transport) api.SwarmSpec { return api.SwarmSpec{Transport: t} }
	on := settings(api.Transport{Encrypt: new(api.EncryptAll)})
	off := settings(api.Transport{Encrypt: new(api.EncryptNone)})
	home := statetest.Node("home", func(n *state.Node) { n.ViaTunnel = true })
	network := &state.Network{Encrypted: true}
	network.ID = "private"
	routed, revision := statetest.Service("web", 1, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: network.ID}}
	})
	routed.ActiveRoutes = []ingress.Route{{Host: "shop.test", Port: 80}}
	for name, c := range map[string]struct {
		old     state.Transport
		objects []state.Object
		sent    api.SwarmSpec
		want    state.Transport
		refusal string
	}{
		"on":                   {sent: on, want: state.Transport{Encrypt: true}},
		"off":                  {old: encrypted, sent: off, want: state.Transport{Step: assignment.EncryptAll}},
		"Docker's client":      {old: encrypted, objects: []state.Object{statetest.Node("old")}, want: encrypted},
		"node at home":         {old: encrypted, objects: []state.Object{home}, sent: off, refusal: "only the tunnel reaches home"},
		"route would be clear": {old: encrypted, objects: []state.Object{network, routed, revision}, sent: off, refusal: "shop.test"},
		"unknown value":        {sent: settings(api.Transport{Encrypt: new("yes")}), refusal: "invalid Encrypt"},
		"port and MTU":         {sent: settings(api.Transport{TunnelPort: new(51820), MTU: new(1400)}), want: state.Transport{TunnelPort: 51820, MTU: 1400}},
		"VXLAN's port":         {sent: settings(api.Transport{TunnelPort: new(4789)}), refusal: "invalid TunnelPort"},
		"small MTU":            {sent: settings(api.Transport{MTU: new(576)}), refusal: "invalid MTU"},
		"the tunnel's port":    {sent: api.SwarmSpec{DataPathPort: new(uint32(7947))}, refusal: "invalid DataPathPort"},
	} {
		cluster := state.Cluster{
			FeatureLevel: state.Level, Transport: c.old,
			DataPathPort: 4789,
		}
		v := statetest.View(append(c.objects, new(cluster))...)
		err := setTransport(v, &cluster, c.sent)
		if c.refusal == "" && (err != nil || cluster.Transport != c.want) {
			t.Errorf("%s: %+v, %v; want %+v", name, cluster.Transport, err, c.want)
		}
		if c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %v, want a refusal with %q", name, err, c.refusal)
		}
	}
}

func TestPublishedPortOnEncryptedNetworkWarns(t *testing.T) {
	network := &state.Network{Encrypted: true}
	network.ID = "private"
	for _, c := range []struct {
		mode            swarm.PortConfigPublishMode
		encrypts, warns bool
	}{{swarm.PortConfigPublishModeIngress, false, true}, {swarm.PortConfigPublishModeIngress, true, false}, {swarm.PortConfigPublishModeHost, false, false}} {
		var spec api.ServiceSpec
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: network.ID}}
		spec.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishMode: c.mode}}}
		v := statetest.View(&state.Cluster{FeatureLevel: state.Level, Transport: state.Transport{Encrypt: c.encrypts}}, network)
		if got := clearPortWarnings(v, &spec); (len(got) > 0) != c.warns {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
