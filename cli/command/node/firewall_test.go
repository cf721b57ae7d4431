package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	docker "github.com/docker/docker/client"

	"shoal/api/client"
	"shoal/cli/command"
)

func TestFirewallWarningIsForAPublicAddressThatNoNodeHas(t *testing.T) {
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"Status": {"Addr": "203.0.113.1"}}]`)
	}))
	defer daemon.Close()
	engine, err := docker.NewClientWithOpts(docker.WithHost("tcp://" + daemon.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	for address, warns := range map[string]bool{
		"203.0.113.2": true, "2001:db8::2": true,
		"203.0.113.1": false, "10.0.0.2": false, "100.64.0.2": false, "127.0.0.1": false, "0.0.0.0": false, "": false,
	} {
		var out strings.Builder
		warnAboutFirewalls(t.Context(), &command.Shell{Err: &out}, &client.Client{Client: engine}, swarm.Node{Status: swarm.NodeStatus{Addr: address}})
		if strings.Contains(out.String(), "grep -wF "+address) != warns {
			t.Errorf("%q: got %q", address, out.String())
		}
	}
}
