package dispatcher

import (
	"encoding/json"
	"io"
	"slices"
	"sync"

	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// peerList is what every worker is told of the nodes when its session begins: most
// of that line in a large cluster, and the same for all. It is made and encoded once
// until a node changes.
type peerList struct {
	peers []assignment.Peer
	text  func() ([]byte, error) // the peers as JSON
	sum   func() string          // what tells them from others; empty: not known
}

func newPeerList(v *state.View) *peerList {
	l := &peerList{}
	for n := range v.Nodes() {
		if p, ok := peerOf(n); ok {
			l.peers = append(l.peers, p)
		}
	}
	l.text = sync.OnceValues(func() ([]byte, error) { return json.Marshal(l.peers) })
	l.sum = sync.OnceValue(func() string {
		text, err := l.text()
		if err != nil {
			return ""
		}
		return assignment.SumOfPeers(text)
	})
	return l
}

// writeLine writes a line to a worker. all are the peers in it, if it has those of
// the whole cluster; else nil.
func writeLine(w io.Writer, line assignment.Down, all *peerList) error {
	if all == nil || line.Fabric == nil || line.Fabric.SamePeers {
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		return enc.Encode(line)
	}
	peers, err := all.text()
	if err != nil {
		return err
	}
	rest := *line.Fabric
	rest.Peers, line.Fabric = nil, nil
	fabric, err := json.Marshal(rest)
	if err != nil {
		return err
	}
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	_, err = w.Write(append(with(text, "fabric", with(fabric, "peers", peers)), '\n'))
	return err
}

// with adds a member to the text of an object.
func with(object []byte, name string, value []byte) []byte {
	comma := ","
	if string(object) == "{}" {
		comma = ""
	}
	return slices.Concat(object[:len(object)-1], []byte(comma+`"`+name+`":`), value, []byte("}"))
}
