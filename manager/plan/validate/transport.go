package validate

import (
	"cmp"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/nodeaddr"
	"shoal/raftstore/state"
)

const (
	minUnprivilegedPort = 1024
	maxDataPathPort     = 49151
	maxPort             = 65535
	minClusterMTU       = 1280
	maxClusterMTU       = 9216
)

// MergeTransport checks the settings that were sent, and applies them to old.
func MergeTransport(old state.Transport, sent api.Transport, dataPathPort uint32) (state.Transport, error) {
	t := old
	if sent.Encrypt != nil {
		if *sent.Encrypt != api.EncryptAll && *sent.Encrypt != api.EncryptNone {
			return old, apierr.Invalid("invalid Encrypt (--encrypt): %.40q, it must be %q or %q", *sent.Encrypt, api.EncryptAll, api.EncryptNone)
		}
		t.Encrypt = *sent.Encrypt == api.EncryptAll
	}
	t.TunnelPort = *cmp.Or(sent.TunnelPort, &old.TunnelPort)
	t.MTU = *cmp.Or(sent.MTU, &old.MTU)
	port := t.Port()
	isReserved := t.TunnelPort == nodeaddr.Gossip || t.TunnelPort == nodeaddr.EncryptedVXLAN
	switch {
	case port < minUnprivilegedPort || port > maxPort:
		return old, apierr.Invalid("invalid TunnelPort (--tunnel-port): %d, it must be 0 for the default, or %d to %d", port, minUnprivilegedPort, maxPort)
	case isReserved, t != state.Transport{} && port == int(dataPathPort):
		return old, apierr.Invalid("invalid TunnelPort (--tunnel-port): shoal uses port %d/udp for other traffic, choose another one", port)
	case t.MTU != 0 && (t.MTU < minClusterMTU || t.MTU > maxClusterMTU):
		return old, apierr.Invalid("invalid MTU (--mtu): %d, it must be 0 for that of each node's link, or %d to %d", t.MTU, minClusterMTU, maxClusterMTU)
	}
	return t, nil
}

// DataPathPort checks a new port for VXLAN.
func DataPathPort(port uint32, t state.Transport) error {
	switch {
	case port < minUnprivilegedPort || port > maxDataPathPort:
		return apierr.Invalid("invalid DataPathPort (--data-path-port): %d, it must be %d to %d", port, minUnprivilegedPort, maxDataPathPort)
	case port == nodeaddr.Gossip, port == nodeaddr.EncryptedVXLAN, int(port) == t.Port():
		return apierr.Invalid("invalid DataPathPort (--data-path-port): shoal uses port %d/udp for other traffic, choose another one", port)
	}
	return nil
}
