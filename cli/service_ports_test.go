package cli

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"
)

func TestMergePorts(t *testing.T) {
	named := swarm.PortConfig{Name: "http", PublishedPort: 80, TargetPort: 80}
	tcp := swarm.PortConfig{PublishedPort: 53, TargetPort: 53}
	udp := swarm.PortConfig{PublishedPort: 53, TargetPort: 53, Protocol: "udp"}
	got := mergePorts([]swarm.PortConfig{named, tcp, udp},
		[]swarm.PortConfig{{PublishedPort: 80, TargetPort: 80, Protocol: "tcp"}},
		[]swarm.PortConfig{{TargetPort: 53, Protocol: "tcp", PublishMode: "ingress"}})
	if want := []swarm.PortConfig{udp, named}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func BenchmarkTenThousandPorts(b *testing.B) {
	for b.Loop() {
		_, stderr, code := newFakeServer(b).run(b, "service", "create", "-d", "--name", "rtp", "-p", "10000-19999:10000-19999/udp", "web:1")
		if code != 0 {
			b.Fatal(stderr)
		}
	}
}
