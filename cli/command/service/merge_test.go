package service

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"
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

func TestMergeCapabilities(t *testing.T) {
	tests := []struct {
		name                                            string
		haveAdd, haveDrop, add, drop, wantAdd, wantDrop []string
	}{
		{"add", nil, nil, []string{"net_admin"}, nil, []string{"CAP_NET_ADMIN"}, nil},
		{"adding a dropped one", nil, []string{"CAP_X"}, []string{"X"}, nil, nil, nil},
		{"dropping an added one", []string{"CAP_X"}, nil, nil, []string{"X"}, nil, nil},
		{"adding wins", nil, nil, []string{"X"}, []string{"X"}, []string{"CAP_X"}, nil},
		{"all swallows the rest", []string{"CAP_X"}, nil, []string{"ALL"}, nil, []string{"ALL"}, nil},
		{"reset", []string{"CAP_X"}, []string{"CAP_Y"}, []string{"RESET", "Z"}, []string{"RESET"}, []string{"CAP_Z"}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			add, drop := mergeCapabilities(true, tt.haveAdd, tt.haveDrop, tt.add, tt.drop)
			if diff := cmp.Diff([][]string{tt.wantAdd, tt.wantDrop}, [][]string{add, drop}); diff != "" {
				t.Errorf("add and drop (-want +got):\n%s", diff)
			}
		})
	}
}
