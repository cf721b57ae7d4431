package network

import "shoal/core/assignment"

// SetLostPeers replaces assignment.Known.LostPeers. The map must not be modified afterwards.
func (n *Network) SetLostPeers(nodeIDs map[string]bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lostPeers = nodeIDs
	n.renewLocked()
}

// LostPeers returns the known peers that SetLostPeers has named.
func (n *Network) LostPeers() (peers []assignment.Peer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id := range n.lostPeers {
		if peer, ok := n.known.Peers[id]; ok {
			peers = append(peers, peer)
		}
	}
	return peers
}
