package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/pki"
	"shoal/manager/plan/validate"
	"shoal/overlay"
	"shoal/overlay/tunnel"
	"shoal/raftstore/state"
)

const (
	// A node that has joined probes the managers for this long. The tunnel needs time to try all their endpoints.
	vxlanWait  = 15 * time.Second
	tunnelWait = 25 * time.Second

	probeInterval = 50 * time.Millisecond
)

// noTunnel is the obstacle of a host that has neither the kernel's WireGuard nor a TUN device.
const noTunnel = `this host cannot encrypt its traffic to other nodes: run "modprobe wireguard" or "modprobe tun"`

// firstTransport returns the settings of a new cluster, which encrypts unless the request says otherwise.
func (n *Node) firstTransport(request api.InitRequest, dataPathPort uint32) (state.Transport, error) {
	hasDataPlane := n.cfg.WorkerEngine == nil
	t, err := validate.MergeTransport(state.Transport{Encrypt: hasDataPlane}, request.Transport, dataPathPort)
	needsTunnel := t.Encrypt && hasDataPlane
	if err == nil && needsTunnel && !tunnel.Available() {
		err = apierr.Precondition(`%s; on a trusted network, "shoal init --encrypt none" needs neither`, noTunnel)
	}
	t.Step = t.Goal()
	return t, err
}

// confirmDataPath waits until a node that has just joined exchanges container traffic with a manager. A worker that
// cannot do so leaves again, because it could serve nothing. A manager stays, because it already counts for the quorum.
func (n *Node) confirmDataPath(ctx context.Context, m *member, warn func([]string)) error {
	w := m.runningWorker.Load()
	config := w.FabricConfig(ctx)
	usesTunnel := config.Encryption >= assignment.EncryptSend
	port := cmp.Or(config.Port, overlay.DefaultPort)
	wait := vxlanWait
	if usesTunnel {
		port = cmp.Or(config.TunnelPort, overlay.TunnelPort)
		wait = tunnelWait
	}
	deadline := time.Now().Add(wait)
	receives, sends := w.ProbeManagers()
	for !sends && time.Now().Before(deadline) {
		if err := backoff.Pause(ctx, probeInterval); err != nil {
			return err
		}
		receives, sends = w.ProbeManagers()
	}
	if sends {
		return nil
	}
	obstacle := fmt.Sprintf("no manager responds on port %d/udp, which carries container traffic: "+
		"allow that port to the managers, in firewalls and security groups", port)
	if usesTunnel && !tunnel.Available() {
		obstacle = noTunnel
	}
	// If no probe arrives either, a firewall may be dropping only the probes.
	isCertain := usesTunnel || receives
	if !isCertain || m.role() == pki.RoleManager {
		warn([]string{obstacle})
		return nil
	}
	_, err := n.leaveLocked(context.WithoutCancel(ctx), true)
	return errors.Join(apierr.Precondition("%s, and join again", obstacle), err)
}
