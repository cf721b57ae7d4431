package harness

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"shoal/integration/lab"
)

// AwaitReady waits until n nodes are ready, and all there are, seen from via.
func (s *Site) AwaitReady(t testing.TB, via *lab.Host, n int) {
	t.Helper()
	WaitFor(t, fmt.Sprintf("%d nodes ready, seen from %s", n, via.Name), func() (string, bool) {
		nodes, err := s.API[via].NodeList(t.Context(), swarm.NodeListOptions{})
		if err != nil {
			return err.Error(), false
		}
		var saw []string
		ready, leaders := 0, 0
		for _, node := range nodes {
			saw = append(saw, DescribeNode(node))
			reachable := node.ManagerStatus == nil || node.ManagerStatus.Reachability == swarm.ReachabilityReachable
			if node.Status.State == swarm.NodeStateReady && reachable {
				ready++
			}
			if node.ManagerStatus != nil && node.ManagerStatus.Leader {
				leaders++
			}
		}
		return strings.Join(saw, "; "), ready == n && len(nodes) == n && leaders == 1
	})
}

// AwaitDown waits until h is down, seen from via.
func (s *Site) AwaitDown(t testing.TB, via, h *lab.Host) {
	t.Helper()
	WaitFor(t, h.Name+" to be down", func() (string, bool) {
		n, _, err := s.API[via].NodeInspectWithRaw(t.Context(), h.Name)
		return fmt.Sprint(n.Status, err), err == nil && n.Status.State == swarm.NodeStateDown
	})
}

// NodeID is the id of h in the cluster, as its own daemon says.
func (s *Site) NodeID(t testing.TB, h *lab.Host) string {
	t.Helper()
	info, err := s.API[h].Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return info.Swarm.NodeID
}

// Leader is the host that leads, as via sees it.
func (s *Site) Leader(t testing.TB, via *lab.Host) *lab.Host {
	t.Helper()
	var leader *lab.Host
	WaitFor(t, "a leader", func() (string, bool) {
		nodes, err := s.API[via].NodeList(t.Context(), swarm.NodeListOptions{})
		for _, n := range nodes {
			if n.ManagerStatus != nil && n.ManagerStatus.Leader {
				leader = s.ByName(n.Description.Hostname)
			}
		}
		return fmt.Sprint(err), leader != nil
	})
	return leader
}

// DescribeNode returns a node's name, role and state.
func DescribeNode(n swarm.Node) string {
	manager := "worker"
	if s := n.ManagerStatus; s != nil {
		manager = fmt.Sprintf("%s leader=%v", s.Reachability, s.Leader)
	}
	return fmt.Sprintf("%s %s %s %s %s", n.Description.Hostname, n.Spec.Role, n.Spec.Availability, n.Status.State, manager)
}

// UpdateNode changes a node.
func UpdateNode(t testing.TB, api *client.Client, id string, change func(*swarm.NodeSpec)) {
	t.Helper()
	n, _, err := api.NodeInspectWithRaw(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	change(&n.Spec)
	if err := api.NodeUpdate(t.Context(), id, n.Version, n.Spec); err != nil {
		t.Fatalf("update node %s: %v", id, err)
	}
}

// SetAvailability drains, pauses or activates a node.
func SetAvailability(t testing.TB, api *client.Client, id string, a swarm.NodeAvailability) {
	t.Helper()
	UpdateNode(t, api, id, func(s *swarm.NodeSpec) { s.Availability = a })
}

// Metric reads one that has no labels from h's daemon.
func Metric(t testing.TB, h *lab.Host, name string) float64 {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+h.Addr+":"+MetricsPort+"/metrics", nil)
	Must(t, err)
	r.Close = true // keep no connection, it would be counted
	response, err := http.DefaultClient.Do(r)
	Must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	Must(t, err)
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, name+" "); found {
			f, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			Must(t, err)
			return f
		}
	}
	t.Fatalf("%s has no metric %s", h.Name, name)
	return 0
}
