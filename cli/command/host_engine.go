package command

import (
	"cmp"
	"slices"

	"github.com/docker/cli/cli/connhelper"
	docker "github.com/docker/docker/client"

	"shoal/api/client"
)

// OwnEngine returns a client of the Docker Engine that the docker CLI would use. If
// Docker's settings select the cluster, that is the engine on this machine.
func (s *Shell) OwnEngine() (*docker.Client, error) {
	h, err := Host{}.fromDocker(s.Getenv)
	if err != nil {
		return nil, err
	}
	if slices.Contains(client.SplitHosts(s.connected.Addr), h.Addr) {
		h = Host{}
	}
	addr := cmp.Or(h.Addr, docker.DefaultDockerHost)
	ssh, err := connhelper.GetConnectionHelper(addr)
	if err != nil {
		return nil, err
	}
	opts := []docker.Opt{docker.WithHost(addr)}
	switch {
	case ssh != nil:
		opts = []docker.Opt{docker.WithHost(ssh.Host), docker.WithDialContext(ssh.Dialer)}
	case h.ca != "" || h.cert != "":
		opts = append(opts, docker.WithTLSClientConfig(h.ca, h.cert, h.key))
	}
	return docker.NewClientWithOpts(append(opts, docker.WithAPIVersionNegotiation())...)
}
