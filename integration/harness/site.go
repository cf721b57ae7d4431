package harness

import (
	"errors"
	"net"
	"slices"
	"testing"

	"github.com/docker/docker/client"

	shoalclient "shoal/api/client"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// Image is what every fake engine has, and every engine of a lab.
const Image = "web:1"

// MetricsPort is where every daemon of a site tells its metrics.
const MetricsPort = "9323"

// Site is a lab of hosts with real engines.
type Site struct {
	*lab.Lab
	Swarm   bool                         // Docker Swarm has formed it, for comparison
	API     map[*lab.Host]*client.Client // of whoever has formed the cluster
	Engines map[*lab.Host]*client.Client
}

// NewSite builds a lab of n hosts that have the sample image.
func NewSite(t testing.TB, n int, perHost ...lab.HostConfig) *Site {
	t.Helper()
	return NewSiteOf(t, lab.Config{Hosts: n, PerHost: perHost, Shoal: ShoalBin(t)})
}

// NewSiteOf is NewSite with a configuration for the lab.
func NewSiteOf(t testing.TB, cfg lab.Config) *Site {
	t.Helper()
	l := lab.ForTest(t, cfg)
	if err := l.LoadImage(t.Context(), lab.WebImage(Image, WebBin(t))); err != nil {
		t.Fatal(err)
	}
	s := &Site{Lab: l, API: map[*lab.Host]*client.Client{}, Engines: map[*lab.Host]*client.Client{}}
	for _, h := range l.Hosts() {
		s.API[h], s.Engines[h] = Dial(t, h.ShoalSocket()), Dial(t, h.DockerSocket())
	}
	return s
}

// FormSite is NewSite with a cluster on it.
func FormSite(t testing.TB, hosts, managers int, perHost ...lab.HostConfig) *Site {
	t.Helper()
	return NewSite(t, hosts, perHost...).Form(t, managers)
}

// Form makes all hosts one cluster, and returns s once they are ready.
func (s *Site) Form(t testing.TB, managers int) *Site {
	t.Helper()
	if err := s.FormShoal(t.Context(), managers, "--metrics-addr", net.JoinHostPort("0.0.0.0", MetricsPort)); err != nil {
		t.Fatal(err)
	}
	s.AwaitReady(t, s.Host(1), len(s.Hosts()))
	return s
}

// Dial returns Docker's client for a socket.
func Dial(t testing.TB, socket string) *client.Client {
	t.Helper()
	api, err := client.NewClientWithOpts(client.WithHost("unix://"+socket), client.WithAPIVersionNegotiation())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { api.Close() })
	return api
}

// Client returns shoal's client for h's daemon.
func Client(t testing.TB, h *lab.Host) *shoalclient.Client {
	t.Helper()
	api, err := shoalclient.New(shoalclient.Config{Host: "unix://" + h.ShoalSocket()})
	Must(t, err)
	t.Cleanup(func() { api.Close() })
	return api
}

// Available skips the test if err is a failed download, and fails it on any other error.
func Available(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, debian.ErrDownload) {
		tiertest.Unavailable(t, err)
	}
	Must(t, err)
}

// ByName returns the host with a name, or nil.
func (s *Site) ByName(name string) *lab.Host {
	for _, h := range s.Hosts() {
		if h.Name == name {
			return h
		}
	}
	return nil
}

// Others are hosts without the one given.
func Others(hosts []*lab.Host, without *lab.Host) []*lab.Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *lab.Host) bool { return h == without })
}

// Boot powers a host on, and starts its engine and daemon.
func Boot(t testing.TB, h *lab.Host) {
	t.Helper()
	Must(t, h.PowerOn(t.Context()))
	Must(t, h.StartEngine(t.Context()))
	StartDaemon(t, h)
}

// StartDaemon starts h's daemon again with the arguments of FormSite.
func StartDaemon(t testing.TB, h *lab.Host) {
	t.Helper()
	if err := h.StartDaemon(t.Context(), "--metrics-addr", net.JoinHostPort("0.0.0.0", MetricsPort)); err != nil {
		t.Fatal(err)
	}
}
