package filter

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sync/errgroup"
)

const (
	// swarmSandbox is the network namespace of the load balancer of Swarm's routing mesh.
	swarmSandbox = "/var/run/docker/netns/ingress_sbox"
	// swarmSetupTime is how long Swarm may take to set it up after it has bound a port.
	swarmSetupTime = time.Minute
)

// swarmPorts are ports that Swarm may have just taken over, with the time until which
// they are watched. Its load balancer has its own conntrack entries, and a flow that
// arrives there before the rules, or is left from before the migration, is never answered.
type swarmPorts map[uint16]time.Time

// sweep deletes the flows to the ports that are not masqueraded in the sandbox, as all served ones are.
func (s swarmPorts) sweep(sandbox string, now time.Time) error {
	maps.DeleteFunc(s, func(_ uint16, until time.Time) bool { return now.After(until) })
	if len(s) == 0 {
		return nil
	}
	ns, err := netns.GetFromPath(sandbox)
	if err != nil {
		clear(s) // this host is not in a Swarm
		return nil
	}
	defer ns.Close() //nolint:errcheck // nothing was written to it
	var g errgroup.Group
	g.Go(func() error {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		if err := netns.Set(ns); err != nil {
			return fmt.Errorf("enter %s: %w", sandbox, err)
		}
		return errors.Join(expireRemovedBackends(), s.sweepHere())
	})
	return g.Wait()
}

// expireRemovedBackends makes IPVS balance a flow again when its backend is gone. By default, it drops
// the datagrams for five minutes. The engine has the same setting, but applies it outside the sandbox.
func expireRemovedBackends() error {
	err := os.WriteFile("/proc/sys/net/ipv4/vs/expire_nodest_conn", []byte("1"), 0o644)
	if errors.Is(err, os.ErrNotExist) {
		return nil // IPVS is not loaded
	}
	return err
}

func (s swarmPorts) sweepHere() error {
	flows, err := listUDP()
	return errors.Join(err, removeUDP(flows, func(f udpFlow) bool {
		_, watched := s[f.target.Port()]
		return watched && f.masked == f.client
	}))
}
