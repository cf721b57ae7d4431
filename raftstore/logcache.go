package raftstore

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// The cache saves replication from reading back what was just written.
const (
	cachedEntries = 128
	cachedBytes   = 8 * maxEntryBytes
)

// cachedLogs keeps the newest entries of a log in memory. Unlike raft.LogCache, it
// also bounds their bytes.
type cachedLogs struct {
	raft.LogStore

	mu      sync.RWMutex
	entries []*raft.Log // consecutive, oldest first
	bytes   int
}

// GetLog implements raft.LogStore.
func (c *cachedLogs) GetLog(index uint64, out *raft.Log) error {
	if l := c.cached(index); l != nil {
		*out = *l
		return nil
	}
	return c.LogStore.GetLog(index, out)
}

func (c *cachedLogs) cached(index uint64) *raft.Log {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if len(c.entries) == 0 || index < c.entries[0].Index {
		return nil
	}
	if offset := index - c.entries[0].Index; offset < uint64(len(c.entries)) {
		return c.entries[offset]
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (c *cachedLogs) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (c *cachedLogs) StoreLogs(logs []*raft.Log) error {
	if err := c.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		if n := len(c.entries); n > 0 && c.entries[n-1].Index+1 != l.Index {
			c.clearLocked()
		}
		c.entries = append(c.entries, l)
		c.bytes += len(l.Data)
	}
	dropped := 0
	for ; len(c.entries)-dropped > cachedEntries || c.bytes > cachedBytes; dropped++ {
		c.bytes -= len(c.entries[dropped].Data)
	}
	c.entries = slices.Delete(c.entries, 0, dropped)
	return nil
}

// DeleteRange implements raft.LogStore.
func (c *cachedLogs) DeleteRange(first, last uint64) error {
	c.mu.Lock()
	c.clearLocked()
	c.mu.Unlock()
	return c.LogStore.DeleteRange(first, last)
}

func (c *cachedLogs) clearLocked() {
	c.entries = nil
	c.bytes = 0
}
