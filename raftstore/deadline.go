package raftstore

import (
	"net"
	"slices"
	"time"
)

const (
	// receiveTimeout is how long a request that has begun may deliver no data.
	receiveTimeout = 2 * rpcTimeout
	// Each sendChunk bytes of a request add sendChunkTime to its deadline. That is
	// 1 Mbit/s, the rate that raft assumes for snapshots.
	sendChunk     = 64 << 10
	sendChunkTime = 500 * time.Millisecond
	// maxSendStall caps the accumulated time, so that a cut link is noticed. It has
	// to cover draining the socket buffer and the follower's log write.
	maxSendStall = 10 * time.Second
)

// inboundConn times out a request whose sender disappears. raft sets no deadline
// on the receiving side and copies snapshots on its main goroutine, which cannot
// vote meanwhile. Requests are not pipelined, so one lasts from its first byte to
// the response, and one goroutine does all reads and writes.
type inboundConn struct {
	net.Conn
	inRequest bool
	err       error // sticky: raft would otherwise parse the rest of a snapshot as requests
}

// Read implements net.Conn.
func (c *inboundConn) Read(p []byte) (n int, err error) {
	var deadline time.Time
	if c.inRequest {
		deadline = time.Now().Add(receiveTimeout)
	}
	if c.err == nil {
		_ = c.SetReadDeadline(deadline) // fails on a closed connection, which Read reports
		n, c.err = c.Conn.Read(p)
	}
	c.inRequest = true
	return n, c.err
}

// Write implements net.Conn.
func (c *inboundConn) Write(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	c.inRequest = false
	return c.Conn.Write(p)
}

// outboundConn extends the deadline of a request while it makes progress. raft
// gives a batch of any size the same timeout and retries it unchanged, so a
// follower on a slow link would never receive a large one.
type outboundConn struct {
	net.Conn
	deadline time.Time
}

// SetDeadline implements net.Conn. raft calls it before each request.
func (c *outboundConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// Write implements net.Conn.
func (c *outboundConn) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, sendChunk) {
		extra := min(sendChunkTime*time.Duration(len(chunk))/sendChunk, maxSendStall-time.Until(c.deadline))
		if extra > 0 && !c.deadline.IsZero() {
			_ = c.SetDeadline(c.deadline.Add(extra)) // fails on a closed connection, which Write reports
		}
		n, err := c.Conn.Write(chunk)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}
