package assignment

import "github.com/docker/docker/api/types/swarm"

// SocketLabel is the container label that selects what a task reaches through a
// writable bind mount of the Docker socket. A read-only mount always gets the read-only API.
const SocketLabel = "shoal.docker-socket"

// The values of SocketLabel.
const (
	SocketCluster = "cluster" // the node's API with full access; the default
	SocketEngine  = "engine"  // the node's Docker Engine, which does not know the cluster
)

// SocketAccess returns the value of SocketLabel for c, which may be nil.
func SocketAccess(c *swarm.ContainerSpec) string {
	if c == nil || c.Labels[SocketLabel] == "" {
		return SocketCluster
	}
	return c.Labels[SocketLabel]
}
