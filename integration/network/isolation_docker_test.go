//go:build docker

package network

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
)

// isolationMember is a global service that shares no network with the others.
type isolationMember struct {
	name, network, flags string
	published            int
}

func isolationMembers() []isolationMember {
	members := []isolationMember{
		{name: "web", network: "front", published: 8001},
		{name: "db", network: "back", published: 8002},
		{name: "safe", network: "vault"},
		{name: "hidden", network: "inside"},
		{name: "solo", published: 8003},
		{name: "other", published: 8004},
	}
	for i := range members {
		m := &members[i]
		m.flags = "--hostname " + m.name + "-{{.Node.Hostname}}"
		if m.network != "" {
			m.flags += " --network " + m.network
		}
		if m.published != 0 {
			m.flags += fmt.Sprintf(" -p %d:8080", m.published)
		}
	}
	return members
}

// party is a client and a server in the isolation matrix.
type party struct {
	name, network string
	ns            harness.Namespace
	overlay       []string // its addresses and VIPs on network
	all           []string // also on the gateway network and in the mesh
}

func partiesOf(t *testing.T, s *harness.Site) (list []party) {
	for _, h := range s.Hosts()[:2] {
		for _, m := range isolationMembers() {
			p := party{name: m.name + "-" + h.Name, network: m.network, ns: s.TaskNamespace(t, h, m.name)}
			service, _, err := s.API[s.Host(1)].ServiceInspectWithRaw(t.Context(), m.name, swarm.ServiceInspectOptions{})
			harness.Must(t, err)
			p.all = p.ns.Addrs(t, "")
			for _, vip := range service.Endpoint.VirtualIPs {
				addr, _, _ := strings.Cut(vip.Addr, "/")
				p.all = append(p.all, addr)
				if m.network != "" && vip.NetworkID == service.Spec.TaskTemplate.Networks[0].Target {
					p.overlay = append(p.overlay, addr)
				}
			}
			if m.network != "" {
				p.overlay = append(p.overlay, p.ns.Addrs(t, "eth0")...)
			}
			list = append(list, p)
		}
		harness.OnHost(t, h, "docker run -d --name plain --hostname plain-%s %s", h.Name, harness.Image)
		plain := s.ContainerNamespace(t, h, "plain")
		list = append(list, party{name: "plain-" + h.Name, ns: plain, all: plain.Addrs(t, "")})
	}
	return list
}

// isolationMatrix connects from every task, plain container and the LAN to every
// address of every container.
func isolationMatrix(t *testing.T, s *harness.Site) {
	parties, lan := partiesOf(t, s), s.Host(3)
	for _, from := range parties {
		for _, to := range parties {
			for _, addr := range to.overlay {
				if from.network == to.network {
					from.ns.Reaches(t, harness.At(addr, 8080), "hello from "+to.name)
				}
			}
		}
	}
	outside := party{name: "outside", all: []string{lan.Addr, lan.Addr6}}
	var attempts sync.WaitGroup
	for _, from := range parties {
		if from.network == "inside" {
			mustNotReach(t, &attempts, from, outside, 8080)
			mustNotReach(t, &attempts, from, party{name: "published", all: []string{s.Host(1).Addr, s.Host(2).Addr}}, 8001)
		} else {
			from.ns.Reaches(t, harness.At(lan.Addr, 8080), "hello from h3")
			reachesPublished(t, s, from.ns, s.Host(1).Addr, "")
		}
		for _, to := range parties {
			if from.name != to.name && (from.network == "" || from.network != to.network) {
				mustNotReach(t, &attempts, from, to, 8080)
			}
		}
	}
	attempts.Wait()
	neighbor := party{name: "h3", ns: harness.HostNamespace(lan)}
	for _, h := range s.Hosts()[:2] {
		reachesPublished(t, s, neighbor.ns, h.Addr, lan.Addr+":")
		reachesPublished(t, s, neighbor.ns, h.Addr6, "["+lan.Addr6+"]:")
		reachesPublished(t, s, harness.HostNamespace(h), "127.0.0.1", "")
		harness.OnHost(t, lan, "ip route add default via %s; ip -6 route add default via %s", h.Addr, h.Addr6)
		for _, to := range parties {
			mustNotReach(t, &attempts, neighbor, to, 8080)
		}
		attempts.Wait()
		harness.OnHost(t, lan, "ip route del default; ip -6 route del default")
	}
}

// reachesPublished reaches the tasks on both nodes through the ports of one.
func reachesPublished(t *testing.T, s *harness.Site, from harness.Namespace, node, client string) {
	t.Helper()
	for _, m := range isolationMembers() {
		for _, h := range s.Hosts()[:2] {
			if m.published != 0 {
				from.Reaches(t, harness.At(node, m.published), fmt.Sprintf("%s-%s version 1 to %s", m.name, h.Name, client))
			}
		}
	}
}

func mustNotReach(t *testing.T, attempts *sync.WaitGroup, from, to party, port int) {
	for _, addr := range to.all {
		attempts.Go(func() {
			// Node-local addresses repeat on each node, so a client may reach itself.
			if page, _ := from.ns.Get(harness.At(addr, port)); page != "" && !strings.Contains(page, "hello from "+from.name) {
				t.Errorf("%s reaches %s at %s: %s", from.name, to.name, addr, harness.HelloFrom.FindString(page))
			}
		})
	}
}
