package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/net/pki"
	"shoal/manager/plan/validate"
	"shoal/node/address"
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

// firstTransport returns the settings of a new cluster. It encrypts by default if its traffic may cross the internet.
func (n *Node) firstTransport(request api.InitRequest, addrs address.Set, dataPathPort uint32) (state.Transport, error) {
	advertised, _ := netip.ParseAddrPort(addrs.Advertise) // checked when it was chosen
	isExposed := nodeaddr.IsPublic(cmp.Or(addrs.DataPath.Addr, advertised.Addr())) || addrs.BehindNAT && !addrs.DataPath.Addr.IsValid()
	isRealHost := n.cfg.WorkerEngine == nil
	canEncrypt := !isRealHost || tunnel.Available()
	t, err := validate.MergeTransport(state.Transport{Encrypt: isExposed && isRealHost && canEncrypt}, request.Transport, dataPathPort)
	if err == nil && t.Encrypt && !canEncrypt {
		err = apierr.Precondition(`this host cannot encrypt: run "modprobe wireguard" or "modprobe tun", or pass --encrypt none`)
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
	// If no probe arrives either, a firewall may be dropping only the probes.
	isCertain := usesTunnel || receives
	if !isCertain || m.role() == pki.RoleManager {
		warn([]string{obstacle})
		return nil
	}
	_, err := n.leaveLocked(context.WithoutCancel(ctx), true)
	return errors.Join(apierr.Precondition("%s, and join again", obstacle), err)
}
