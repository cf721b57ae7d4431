//go:build docker

package dashboard

import (
	"net"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

const (
	image  = "lab/busybox:debian"
	uiPort = "9443"
)

// cluster is three managers that serve the dashboard, and a user's machine beside them.
type cluster struct {
	t        *testing.T
	lab      *lab.Lab
	managers []*lab.Host
	laptop   *lab.Host
	binary   string
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	ctx, binary := t.Context(), harness.ShoalBin(t)
	l := lab.ForTest(t, lab.Config{Hosts: 4, Shoal: binary})
	harness.Available(t, l.LoadDebianImages(ctx, debian.RootFS{Name: "busybox"}))
	c := &cluster{t: t, lab: l, managers: l.Hosts()[:3], laptop: l.Host(4), binary: binary}
	first := c.managers[0]
	for _, h := range c.managers {
		harness.Must(t, h.StartDaemon(ctx, "--ui-addr", net.JoinHostPort(h.Addr, uiPort)))
		if h == first {
			harness.Must(t, l.InitCluster(ctx, h, "--advertise-addr", h.Addr))
			continue
		}
		token := c.shoal(first, "join-token", "-q", "manager")
		c.shoal(h, "join", "--token", token, "--advertise-addr", h.Addr, net.JoinHostPort(first.Addr, lab.ClusterPort))
	}
	return c
}

func (c *cluster) shoal(h *lab.Host, args ...string) string {
	c.t.Helper()
	out, err := h.Shoal(c.t.Context(), args...)
	harness.Must(c.t, err)
	return strings.TrimSpace(out)
}

// roles returns the current leader and one other manager.
func (c *cluster) roles() (leader, follower *lab.Host) {
	c.t.Helper()
	harness.Must(c.t, lab.WaitFor(c.t.Context(), patience, "a leader", func() (string, bool) {
		nodes, _ := c.managers[1].Shoal(c.t.Context(), "node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}") // fails during an election
		for _, h := range c.managers {
			if strings.Contains(nodes, h.Name+" Leader") {
				leader = h
			} else {
				follower = h
			}
		}
		return nodes, leader != nil
	}))
	return leader, follower
}

// startUI runs `shoal ui` on the laptop, and returns the link that it prints.
func (c *cluster) startUI(manager *lab.Host, token, catalog string) (link string) {
	c.t.Helper()
	host := "tcp://" + net.JoinHostPort(manager.Addr, lab.ClusterPort)
	ui, err := c.laptop.Start(c.t.Context(), "ui", "env", "SHOAL_TOKEN="+token, c.binary, "-H", host, "ui", "--catalog", catalog)
	harness.Must(c.t, err)
	harness.Must(c.t, lab.WaitFor(c.t.Context(), patience, "the login link", func() (string, bool) {
		out := ui.Log(1000)
		_, rest, _ := strings.Cut(out, "http://")
		address, _, complete := strings.Cut(rest, "\n")
		link = "http://" + address
		return out, complete
	}))
	return link
}
