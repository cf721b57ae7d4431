package raftstore

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contact is what the leader knows of another manager.
type contact struct {
	last  time.Time
	index uint64 // the last entry of its log
	term  uint64 // in which this manager led then
}

// peerTable holds the contacts of this manager, as far as it leads.
type peerTable struct {
	mu       sync.Mutex
	byID     map[raft.ServerID]contact
	acks     map[raft.ServerID]*ack
	since    map[raft.ServerID]time.Time // it was forgotten: what it was asked before does not count
	admitted map[raft.ServerID]uint64    // Admission.Index
	failedAt sync.Map                    // by raft.ServerID: its last index when it failed to append
	changed  broadcast                   // an index or a term went up, of a contact or an ack
}

func newPeerTable() *peerTable {
	return &peerTable{byID: map[raft.ServerID]contact{}, acks: map[raft.ServerID]*ack{}, since: map[raft.ServerID]time.Time{}, admitted: map[raft.ServerID]uint64{}, changed: broadcast{ch: make(chan struct{})}}
}

// saw takes in that a manager has answered what it was asked at some time.
func (p *peerTable) saw(id raft.ServerID, asked time.Time, c contact) {
	p.mu.Lock()
	if asked.Before(p.since[id]) {
		p.mu.Unlock()
		return
	}
	grown := c.index > p.byID[id].index
	isFirstOfTerm := c.term != p.byID[id].term
	p.byID[id] = c
	p.mu.Unlock()
	if grown || isFirstOfTerm {
		p.changed.send()
	}
}

// forget is for a manager that is taken out, and again when it is added: it has another
// log then, and an answer from before would pass for one of a manager that has caught up.
func (p *peerTable) forget(id raft.ServerID, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byID, id)
	delete(p.acks, id)
	p.failedAt.Delete(id)
	p.since[id] = now
}

// admit is for a manager that begins with an empty log, and needs it up to index.
func (p *peerTable) admit(id raft.ServerID, index uint64, now time.Time) {
	p.forget(id, now)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.admitted[id] = index
}

// needs is the index up to which a manager must have the log before it is given a
// vote: without that it could not use it. Managers that were admitted before began
// need no more than what was committed then.
func (p *peerTable) needs(id raft.ServerID, began uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.admitted[id], began)
}

func (p *peerTable) get(id raft.ServerID) contact {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byID[id]
}

// writeFailed reports whether a manager whose log ends at index failed to append to it.
func (p *peerTable) writeFailed(id raft.ServerID, index uint64) bool {
	at, _ := p.failedAt.Load(id)
	return at == index
}
